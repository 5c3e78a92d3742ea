import { createHash } from "node:crypto";
import { decodeRevision, type RevisionKey } from "../backend/revision.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { Crc32cStream } from "../../lib/base/crc32c-stream.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import type { DiskFile } from "../../lib/ports/disk.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import { WireReader } from "../../lib/proto/wire.ts";
import { BboltReader } from "./bbolt-reader.ts";
import { SnapshotError } from "./snapshot-error.ts";
import { ChangedKeys } from "./changed-keys.ts";

/**
 * A snapshot is a bbolt database with etcd's buckets. A saved snapshot ends with a trailer, the SHA-256 of the
 * database. A snapshot that is sent to a follower does not. A file has a trailer if its size modulo 512 is 32.
 */

/** One row of a snapshot. */
export interface SnapshotRow {
  readonly bucket: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** A function with the result of `hashFilePrefix`. */
export type HashPrefix = (file: DiskFile, bytes: number) => Promise<Uint8Array>;

const TRAILER_BYTES = 32;
const TRAILER_UNIT_BYTES = 512;
/** Hashing runs on the event loop. A chunk of this size blocks it for about a millisecond. */
const HASH_STEP_BYTES = 1024 * 1024;

/**
 * Checks whether a file of this size has a trailer. The size is sufficient, because a database consists of whole pages.
 */
export function hasTrailer(fileBytes: number): boolean {
  return fileBytes % TRAILER_UNIT_BYTES === TRAILER_BYTES;
}

/** Verifies the database against its trailer. Throws a SnapshotError if the trailer is missing or does not match. */
export async function verifyTrailer(file: DiskFile): Promise<void> {
  const { expected, actual } = await trailerHashes(file);
  if (!equalBytes(expected, actual)) throw new SnapshotError("its hash does not match its content", file.path);
}

/**
 * Returns the hash in the trailer and the computed hash of the database. Throws a SnapshotError if there is no trailer.
 */
export async function trailerHashes(
  file: DiskFile,
  hashPrefix: HashPrefix = hashFilePrefix,
): Promise<{ readonly expected: Uint8Array; readonly actual: Uint8Array }> {
  const size = await file.size();
  if (!hasTrailer(size)) throw new SnapshotError("the file has no trailing hash", file.path);
  const expected = await file.read(size - TRAILER_BYTES, TRAILER_BYTES);
  return { expected, actual: await hashPrefix(file, size - TRAILER_BYTES) };
}

/** Computes the SHA-256 of the first `bytes` bytes of a file. */
export async function hashFilePrefix(file: DiskFile, bytes: number): Promise<Uint8Array> {
  const hash = createHash("sha256");
  const readBuffer = new Uint8Array(HASH_STEP_BYTES);
  for (let position = 0; position < bytes; position += HASH_STEP_BYTES)
    hash.update(await file.read(position, Math.min(HASH_STEP_BYTES, bytes - position), readBuffer));
  return new Uint8Array(hash.digest());
}

/** Yields all rows of a database in batches, ordered by bucket and then by key. */
export async function* readDatabase(file: DiskFile): AsyncGenerator<readonly SnapshotRow[]> {
  const reader = await BboltReader.open(file);
  for (const bucket of await reader.buckets())
    for await (const rows of reader.rows(bucket)) yield rows.map(([key, value]) => ({ bucket, key, value }));
}

/** The output of `etcdutl snapshot status`. */
export interface SnapshotStatus {
  /** CRC-32C over bucket names, keys and values. */
  readonly hash: number;
  readonly revision: Revision;
  /** The number of user keys that are not deleted. */
  readonly totalKey: number;
  /** The size of the database in bytes, excluding the trailer. */
  readonly totalSize: number;
  /** The storage version; empty in files before 3.6. */
  readonly version: string;
}

/**
 * Computes the status by reading the whole database, as etcdutl does. Memory use is bounded, except for one fixed-size
 * hash table entry per user key.
 */
export async function snapshotStatus(file: DiskFile): Promise<SnapshotStatus> {
  const reader = await BboltReader.open(file);
  const buckets = await reader.buckets();
  if (!buckets.includes("meta")) throw new SnapshotError("the meta bucket is missing", file.path);
  const keys = new ChangedKeys();
  const crc = new Crc32cStream();
  let [revision, version] = [0, ""];
  for (const bucket of buckets) {
    crc.add(new TextEncoder().encode(bucket));
    for await (const rows of reader.rows(bucket))
      for (const [key, value] of rows) {
        crc.add(key);
        crc.add(value);
        if (bucket === "key") revision = countRow(file, key, value, keys);
        else if (bucket === "meta" && decodeUtf8(key) === "storageVersion") version = decodeUtf8(value);
      }
  }
  return { hash: crc.value, revision, totalKey: keys.countLive(), totalSize: reader.databaseBytes, version };
}

/** Records whether a row's user key is live or deleted, and returns the row's main revision. */
function countRow(file: DiskFile, key: Uint8Array, value: Uint8Array, keys: ChangedKeys): Revision {
  const revision = parseRevisionKey(file, key);
  keys.set(userKey(file, value), revision);
  return revision.main;
}

/** Decodes the key of a row in the bucket `key`, or a compaction's revision. */
export function parseRevisionKey(file: DiskFile, row: Uint8Array): RevisionKey {
  const revision = decodeRevision(row);
  if (!revision) throw new SnapshotError("the key bucket contains a key that is not a revision", file.path);
  return revision;
}

/**
 * Returns a view of the user key in a row of the bucket `key` (field 1 of mvccpb.KeyValue). It is empty if the field is
 * missing.
 */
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
