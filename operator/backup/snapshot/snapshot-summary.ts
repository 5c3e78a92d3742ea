import { AUTH, META } from "../../../server/storage/backend/buckets.ts";
import { equalBytes } from "../../../server/lib/base/bytes.ts";
import { Crc32cStream } from "../../../server/lib/base/crc32c-stream.ts";
import { DatabaseHasher } from "../../../server/member/data-dir/store/database-hasher.ts";
import type { DiskFile } from "../../../server/lib/ports/disk.ts";
import { BboltReader } from "../../../server/storage/snapshot/bbolt-reader.ts";
import { SnapshotError } from "../../../server/storage/snapshot/snapshot-error.ts";

/**
 * The revisions, hashes and versions of a snapshot. All of them are computed from the file itself, so they describe
 * exactly its state.
 */
export interface SnapshotSummary {
  /** The store's revision, which a member that is restored from the snapshot reports. */
  readonly revision: number;
  /** The revision of the last compaction, even if it is still in progress, or -1 if there has been none. */
  readonly compactRevision: number;
  /** The HashKV at `revision`, as `etcdutl hashkv` and `etcdctl endpoint hashkv` report it. */
  readonly hashKv: number;
  /** The hash of all buckets, as `etcdutl snapshot status` prints it. */
  readonly statusHash: number;
  /** The revision of the users and roles. */
  readonly authRevision: number;
  /** The size of the database, without the file's trailing hash. */
  readonly databaseBytes: number;
  /** The version of the storage schema. Empty in files from etcd releases before 3.6. */
  readonly storageVersion: string;
  readonly raftTerm: number;
  readonly raftIndex: number;
}

/**
 * Reads every page and row of a database, and computes its revisions and hashes. Throws a SnapshotError if its
 * structure is corrupt. Memory grows only by about 24 bytes for each key that has changed since the last compaction.
 */
export async function readSnapshotSummary(file: DiskFile): Promise<SnapshotSummary> {
  const reader = await BboltReader.open(file);
  const meta = await readMeta(reader, file);
  const hasher = await DatabaseHasher.open(reader, file);
  const scanned = await scanBuckets(reader, hasher);
  const { hash: hashKv, revision, compactRevision } = await hasher.finish();
  return { revision, compactRevision, hashKv, ...scanned, databaseBytes: reader.databaseBytes, ...meta };
}

interface MetaRows {
  readonly storageVersion: string;
  readonly raftTerm: number;
  readonly raftIndex: number;
}

async function readMeta(reader: BboltReader, file: DiskFile): Promise<MetaRows> {
  const buckets = await reader.buckets();
  if (!buckets.includes("meta")) throw new SnapshotError("it has no meta bucket", file.path);
  const rows: (readonly [Uint8Array, Uint8Array])[] = [];
  for await (const batch of reader.rows("meta"))
    for (const [key, value] of batch) rows.push([key.slice(), value.slice()]);
  const findValue = (name: Uint8Array): Uint8Array | undefined => rows.find(([key]) => equalBytes(key, name))?.[1];
  return {
    storageVersion: new TextDecoder().decode(findValue(META.storageVersion)),
    raftTerm: decodeCounter(findValue(META.term)),
    raftIndex: decodeCounter(findValue(META.consistentIndex)),
  };
}

function decodeCounter(bytes: Uint8Array | undefined): number {
  return bytes?.length === 8 ? Number(Buffer.from(bytes).readBigUInt64BE()) : 0;
}

/** Reads all buckets in order, computes their hash, and passes the records to `hasher`. */
async function scanBuckets(reader: BboltReader, hasher: DatabaseHasher) {
  const crc = new Crc32cStream();
  let authRevision = 0;
  for (const bucket of await reader.buckets()) {
    crc.add(Buffer.from(bucket));
    for await (const rows of reader.rows(bucket)) {
      for (const [key, value] of rows) {
        crc.add(key);
        crc.add(value);
        if (bucket === "auth" && equalBytes(key, AUTH.revision)) authRevision = decodeCounter(value);
        if (bucket === "key") hasher.record(key, value);
      }
    }
  }
  return { statusHash: crc.value, authRevision };
}
