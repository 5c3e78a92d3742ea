import { byteString, type ByteString } from "../../lib/base/byte-string.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import { packSubRevision } from "../../storage/backend/revision.ts";
import { bigVarintSize, WireReader, WireWriter } from "../../lib/proto/wire.ts";
import { keyVersion, type KeyVersion } from "./key-version.ts";

/**
 * A key in a page of the saved index, which is the copy of the in-memory key index that is kept in the store. It
 * includes the key's versions (oldest first) and its lease (0n if none).
 */
export interface SavedKey {
  readonly key: ByteString;
  readonly lease: LeaseId;
  readonly versions: readonly KeyVersion[];
}

/** The size at which a page is full. */
const PAGE_BYTES = 256 * 1024;
/** The maximum encoded size of a version, which is five varints. */
const VERSION_BYTES = 5 * 8;

/** Encodes keys into pages. Keys must be added in order. */
export class IndexPageWriter {
  #writer = new WireWriter(new Uint8Array(PAGE_BYTES));

  get isFull(): boolean {
    return this.#writer.position >= PAGE_BYTES;
  }

  get isEmpty(): boolean {
    return this.#writer.position === 0;
  }

  add({ key, lease, versions }: SavedKey): void {
    this.#ensureCapacity(16 + key.length + bigVarintSize(lease) + versions.length * VERSION_BYTES);
    const writer = this.#writer;
    writer.varint(key.length);
    for (let i = 0; i < key.length; i++) writer.byte(key.charCodeAt(i));
    writer.bigVarint(lease);
    writer.varint(versions.length);
    for (const version of versions) {
      writer.varint(version.main);
      writer.varint(packSubRevision(version));
      writer.varint(version.createRevision);
      writer.varint(version.version);
      writer.varint(version.rowBytes);
    }
  }

  /** Returns the current page and starts a new one. */
  take(): Uint8Array {
    const page = this.#writer.buffer.slice(0, this.#writer.position);
    this.#writer.position = 0;
    return page;
  }

  #ensureCapacity(bytes: number): void {
    const { buffer, position } = this.#writer;
    if (position + bytes <= buffer.length) return;
    const larger = new Uint8Array(2 * (position + bytes));
    larger.set(buffer.subarray(0, position));
    this.#writer = new WireWriter(larger, position);
  }
}

/** Yields the keys of a page in order. Throws a WireError if the page is malformed. */
export function* readIndexPage(page: Uint8Array): Generator<SavedKey> {
  const reader = new WireReader(page);
  while (!reader.done) {
    const key = byteString(reader.bytes());
    const lease = BigInt.asIntN(64, reader.bigVarint());
    const versions: KeyVersion[] = [];
    for (let remaining = reader.varint(); remaining > 0; remaining--)
      versions.push(keyVersion(reader.varint(), reader.varint(), reader.varint(), reader.varint(), reader.varint()));
    yield { key, lease, versions };
  }
}
