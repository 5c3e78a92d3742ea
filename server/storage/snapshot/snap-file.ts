import { crc32c } from "../../lib/base/crc32c.ts";
import type { Index, Term } from "../../lib/base/ids.ts";
import { readSnapshot, snapshotSize, writeSnapshot } from "../../lib/proto/raft-codec-snapshot.ts";
import type { Snapshot } from "../../lib/proto/raft-message.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import { lengthDelimitedSize, varintSize, WireReader, WireWriter } from "../../lib/proto/wire.ts";

/**
 * etcd up to 3.6 keeps its v2 store in `.snap` files. Each is a snappb.Snapshot: field 1 is the CRC-32C of field 2, which
 * is a Raft snapshot.
 */

/** Returns the name of the `.snap` file for a log position. */
export function snapFileName({ term, index }: { readonly term: Term; readonly index: Index }): string {
  return `${hex(term)}-${hex(index)}.snap`;
}

/** Returns the index in the name of a `.snap` file, or undefined for any other name. */
export function snapFileIndex(name: string): Index | undefined {
  const index = /^[0-9a-f]{16}-([0-9a-f]{16})\.snap$/.exec(name)?.[1];
  return index === undefined ? undefined : Number.parseInt(index, 16);
}

/** Returns the name under which etcd keeps a database from its leader until it installs it. */
export function receivedDatabaseName(index: Index): string {
  return `${hex(index)}.snap.db`;
}

/** Returns the content of a `.snap` file. */
export function encodeSnapFile(snapshot: Snapshot): Uint8Array {
  const inner = new WireWriter(new Uint8Array(snapshotSize(snapshot)));
  writeSnapshot(inner, snapshot);
  const crc = crc32c(inner.buffer);
  const writer = new WireWriter(new Uint8Array(1 + varintSize(crc) + lengthDelimitedSize(inner.buffer.length)));
  writer.byte(0x08);
  writer.varint(crc);
  writer.byte(0x12);
  writer.bytes(inner.buffer);
  return writer.buffer;
}

/** Decodes a `.snap` file. Throws a WireError if it is damaged. */
export function decodeSnapFile(bytes: Uint8Array): Snapshot {
  const reader = new WireReader(bytes);
  let crc = 0;
  let data: Uint8Array | undefined;
  while (!reader.done) {
    const tag = reader.tag();
    if (tag === 0x08) crc = reader.varint();
    else if (tag === 0x12) data = reader.bytes();
    else reader.skip(tag, 2);
  }
  if (!data || crc32c(data) !== crc) throw new WireError("the snapshot does not match its checksum");
  return readSnapshot(new WireReader(data));
}

function hex(value: number): string {
  return value.toString(16).padStart(16, "0");
}
