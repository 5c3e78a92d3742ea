import { createHash } from "node:crypto";
import { equalBytes } from "../base/bytes.ts";
import { crc32c } from "../base/crc32c.ts";
import type { Revision } from "../base/ids.ts";
import type { DiskFile } from "../ports/disk.ts";
import { WireError } from "../proto/wire-error.ts";
import { WireReader } from "../proto/wire.ts";
import { BboltReader } from "./bbolt-reader.ts";
import { SnapshotError } from "./snapshot-error.ts";
import { ChangedKeys } from "./changed-keys.ts";

/**
 * A snapshot is a bbolt database with etcd's buckets. Saved to a file it ends with the SHA-256 of the database;
 * sent to a follower it does not. A file has that trailer if its size leaves 32 when divided by 512.
 */

/** One row of a snapshot. */
export interface SnapshotRow {
  readonly bucket: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

const TRAILER_BYTES = 32;
const TRAILER_UNIT_BYTES = 512;
/** Hashing runs on the event loop: a piece of this size takes it well below a millisecond. */
const HASH_STEP_BYTES = 256 * 1024;
/** Row keys: main revision, underscore, sub revision, and on a tombstone one more letter. */
const REVISION_KEY_BYTES = 17;
const TOMBSTONE_KEY_BYTES = 18;
const TOMBSTONE_SUFFIX = 0x74;

/** Whether a file of this size ends with a hash: databases are whole pages. */
export function hasTrailer(fileBytes: number): boolean {
  return fileBytes % TRAILER_UNIT_BYTES === TRAILER_BYTES;
}

/** Compares the trailer with the database; a SnapshotError if there is none or it differs. */
export async function verifyTrailer(file: DiskFile): Promise<void> {
  const { expected, actual } = await trailerHashes(file);
  if (!equalBytes(expected, actual)) throw new SnapshotError("its hash does not match its content", file.path);
}

/** The hash that the trailer says and the one that the database has; a SnapshotError if there is no trailer. */
export async function trailerHashes(
  file: DiskFile,
): Promise<{ readonly expected: Uint8Array; readonly actual: Uint8Array }> {
  const size = await file.size();
  if (!hasTrailer(size)) throw new SnapshotError("the file has no trailing hash", file.path);
  const expected = await file.read(size - TRAILER_BYTES, TRAILER_BYTES);
  return { expected, actual: await hashFilePrefix(file, size - TRAILER_BYTES) };
}

/** The SHA-256 of the first bytes of a file. */
export async function hashFilePrefix(file: DiskFile, bytes: number): Promise<Uint8Array> {
  const hash = createHash("sha256");
  const readBuffer = new Uint8Array(HASH_STEP_BYTES);
  for (let position = 0; position < bytes; position += HASH_STEP_BYTES)
    hash.update(await file.read(position, Math.min(HASH_STEP_BYTES, bytes - position), readBuffer));
  return new Uint8Array(hash.digest());
}

/** All rows of a database, by bucket and by key, a slice at a time. */
export async function* readDatabase(file: DiskFile): AsyncGenerator<readonly SnapshotRow[]> {
  const reader = await BboltReader.open(file);
  for (const bucket of await reader.buckets())
    for await (const rows of reader.rows(bucket)) yield rows.map(([key, value]) => ({ bucket, key, value }));
}

/** What `etcdutl snapshot status` says about a file. */
export interface SnapshotStatus {
  /** CRC-32C over bucket names, keys and values. */
  readonly hash: number;
  readonly revision: Revision;
  /** User keys that are not deleted. */
  readonly totalKey: number;
  /** Bytes of the database without trailer. */
  readonly totalSize: number;
  /** The storage version; empty in files before 3.6. */
  readonly version: string;
}

/** Reads a whole database as etcdutl does. Holds a fingerprint of each user key in memory; everything else is bounded. */
export async function snapshotStatus(file: DiskFile): Promise<SnapshotStatus> {
  const reader = await BboltReader.open(file);
  const buckets = await reader.buckets();
  if (!buckets.includes("meta")) throw new SnapshotError("the meta bucket is missing", file.path);
  const keys = new ChangedKeys();
  let [hash, revision, version] = [0, 0, ""];
  for (const bucket of buckets) {
    hash = crc32c(new TextEncoder().encode(bucket), hash);
    for await (const rows of reader.rows(bucket))
      for (const [key, value] of rows) {
        hash = crc32c(value, crc32c(key, hash));
        if (bucket === "key") revision = countRow(file, key, value, keys);
        else if (bucket === "meta" && decodeText(key) === "storageVersion") version = decodeText(value);
      }
  }
  return { hash, revision, totalKey: keys.countLive(), totalSize: reader.databaseBytes, version };
}

/** Adds or removes the user key of a row and returns the row's main revision. */
function countRow(file: DiskFile, key: Uint8Array, value: Uint8Array, keys: ChangedKeys): Revision {
  if (key.length < REVISION_KEY_BYTES)
    throw new SnapshotError("the key bucket contains a key that is not a revision", file.path);
  const isTombstone = key.length === TOMBSTONE_KEY_BYTES && key[TOMBSTONE_KEY_BYTES - 1] === TOMBSTONE_SUFFIX;
  const view = new DataView(key.buffer, key.byteOffset, key.length);
  const main = Number(view.getBigUint64(0));
  keys.set(userKey(file, value), { main, sub: 0, isTombstone });
  return main;
}

/** The user's key in a row of bucket key (field 1 of mvccpb.KeyValue, a view); empty if it is not there. */
export function userKey(file: DiskFile, value: Uint8Array): Uint8Array {
  const reader = new WireReader(value);
  try {
    while (!reader.done) {
      const tag = reader.tag();
      if (tag === 0x0a) return reader.bytes();
      reader.skip(tag, 0);
    }
  } catch (error) {
    if (error instanceof WireError)
      throw new SnapshotError(`invalid row in the key bucket: ${error.message}`, file.path);
    throw error;
  }
  return new Uint8Array();
}

function decodeText(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}
