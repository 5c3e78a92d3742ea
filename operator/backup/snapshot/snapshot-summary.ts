import { AUTH, META } from "../../../server/backend/buckets.ts";
import { equalBytes } from "../../../server/base/bytes.ts";
import { crc32c } from "../../../server/base/crc32c.ts";
import { HashKv, KeepSet } from "../../../server/mvcc/hash.ts";
import { decodeRevision, type RevisionKey } from "../../../server/backend/revision.ts";
import type { DiskFile } from "../../../server/ports/disk.ts";
import { BboltReader } from "../../../server/snapshot/bbolt-reader.ts";
import { SnapshotError } from "../../../server/snapshot/snapshot-error.ts";
import { userKey } from "../../../server/snapshot/snapshot-file.ts";
import { ChangedKeys } from "../../../server/snapshot/changed-keys.ts";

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
  const history = new KeyHistory(file, meta);
  const { statusHash, lastRevision, authRevision } = await scanBuckets(reader, file, history);
  const revision = Math.max(1, lastRevision, meta.scheduledCompactRevision, meta.finishedCompactRevision);
  const hashKv = await computeHashKv(reader, file, history, revision);
  const { storageVersion, raftTerm, raftIndex } = meta;
  const { databaseBytes } = reader;
  return {
    revision,
    compactRevision: history.compactRevision,
    hashKv,
    statusHash,
    authRevision,
    databaseBytes,
    storageVersion,
    raftTerm,
    raftIndex,
  };
}

interface MetaRows {
  /** The revisions of the last scheduled compaction and of the last finished one. Each is -1 if there has been none. */
  readonly scheduledCompactRevision: number;
  readonly finishedCompactRevision: number;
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
  const readCompactRevision = (name: Uint8Array): number => {
    const value = findValue(name);
    return value ? parseRevisionKey(file, value).main : -1;
  };
  return {
    scheduledCompactRevision: readCompactRevision(META.scheduledCompactRevision),
    finishedCompactRevision: readCompactRevision(META.finishedCompactRevision),
    storageVersion: new TextDecoder().decode(findValue(META.storageVersion)),
    raftTerm: decodeCounter(findValue(META.term)),
    raftIndex: decodeCounter(findValue(META.consistentIndex)),
  };
}

function decodeCounter(bytes: Uint8Array | undefined): number {
  return bytes?.length === 8 ? Number(Buffer.from(bytes).readBigUInt64BE()) : 0;
}

/**
 * Reads all buckets in order and computes their hash. It also fills `history`, which must be complete before HashKV can
 * be computed.
 */
async function scanBuckets(reader: BboltReader, file: DiskFile, history: KeyHistory) {
  let [statusHash, lastRevision, authRevision] = [0, 0, 0];
  for (const bucket of await reader.buckets()) {
    statusHash = crc32c(Buffer.from(bucket), statusHash);
    for await (const rows of reader.rows(bucket)) {
      for (const [key, value] of rows) {
        statusHash = crc32c(value, crc32c(key, statusHash));
        if (bucket === "auth" && equalBytes(key, AUTH.revision)) authRevision = decodeCounter(value);
        if (bucket !== "key") continue;
        const revision = parseRevisionKey(file, key);
        history.record(revision, value);
        lastRevision = revision.main;
      }
    }
  }
  return { statusHash, lastRevision, authRevision };
}

async function computeHashKv(
  reader: BboltReader,
  file: DiskFile,
  history: KeyHistory,
  revision: number,
): Promise<number> {
  const { compactRevision } = history;
  const hasKeysToKeep = compactRevision >= 0 && (await hasLiveKey(reader, file, history));
  // The loop below skips the rows that a compaction would delete. `HashKv` is therefore given an empty set of revisions
  // to keep, which turns off its own filtering.
  const hash = new HashKv({ revision, compactRevision, keep: new KeepSet(compactRevision) });
  for await (const rows of reader.rows("key")) {
    for (const [key, value] of rows) {
      if (hasKeysToKeep && !history.isIncludedInHash(parseRevisionKey(file, key), value)) continue;
      hash.row(key, value);
    }
  }
  return hash.result().hash;
}

/** Checks whether any key exists at the latest revision. The scan nearly always stops at the first row. */
async function hasLiveKey(reader: BboltReader, file: DiskFile, history: KeyHistory): Promise<boolean> {
  if (history.changed.countLive() > 0) return true;
  for await (const rows of reader.rows("key"))
    if (rows.some(([key, value]) => history.isLive(parseRevisionKey(file, key), value))) return true;
  return false;
}

/**
 * Tracks which rows up to the compaction revision are still the newest of their key. Up to the last finished
 * compaction, each key has at most one row, so only keys with later rows need to be tracked.
 */
class KeyHistory {
  readonly compactRevision: number;
  readonly changed = new ChangedKeys();
  readonly #file: DiskFile;
  readonly #finishedCompactRevision: number;

  constructor(file: DiskFile, { scheduledCompactRevision, finishedCompactRevision }: MetaRows) {
    this.#file = file;
    this.#finishedCompactRevision = finishedCompactRevision;
    this.compactRevision = Math.max(scheduledCompactRevision, finishedCompactRevision);
  }

  /**
   * Records a row of the `key` bucket. Call it for each row in order. If there has been no compaction, every row is
   * included in the hash and nothing needs to be tracked.
   */
  record(revision: RevisionKey, value: Uint8Array): void {
    if (this.compactRevision < 0 || revision.main <= this.#finishedCompactRevision) return;
    this.changed.set(userKey(this.#file, value), revision);
  }

  /**
   * Checks whether a row is included in HashKV. A row up to the compaction revision is included only if it would
   * survive a compaction at the latest revision. Callers never pass a row that is newer than the latest revision.
   */
  isIncludedInHash(revision: RevisionKey, value: Uint8Array): boolean {
    return revision.main > this.compactRevision || this.isLive(revision, value);
  }

  /** Checks whether the row is the newest of its key and is not a deletion. */
  isLive({ main, sub, isTombstone }: RevisionKey, value: Uint8Array): boolean {
    if (isTombstone) return false;
    const newest = this.changed.get(userKey(this.#file, value));
    return newest === undefined || (newest.main === main && newest.sub === sub);
  }
}

function parseRevisionKey(file: DiskFile, row: Uint8Array): RevisionKey {
  const revision = decodeRevision(row);
  if (!revision) throw new SnapshotError("the key bucket contains a key that is not a revision", file.path);
  return revision;
}
