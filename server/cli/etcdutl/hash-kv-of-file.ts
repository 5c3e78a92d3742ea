import { messageOf } from "../../lib/base/message-of.ts";
import { RECORDS, splitBucketKey } from "../../storage/backend/buckets.ts";
import { StateMachine } from "../../state/apply/state-machine.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import { runToCompletion } from "../../lib/base/slices.ts";
import { MACHINE_OPTIONS } from "../../member/data-dir/stopped-member/entry-applier.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { HashKv, KeepSet, type HashKvResult } from "../../state/mvcc/hash.ts";
import { decodeRecord } from "../../state/mvcc/record-codec.ts";
import { DatabaseHasher } from "../../member/data-dir/store/database-hasher.ts";
import { loadStore } from "../../member/data-dir/store/load-store.ts";
import type { DiskFile } from "../../lib/ports/disk.ts";
import { BboltReader } from "../../storage/snapshot/bbolt-reader.ts";
import { SnapshotError } from "../../storage/snapshot/snapshot-error.ts";
import { CommandError } from "../command-error.ts";
import { isFolder, withStoppedMember } from "./stopped-member.ts";
import { rejectStoreCopy } from "./restore-store-copy.ts";
import { forEachRow } from "../../storage/backend/read-ahead.ts";

/**
 * Computes the HashKV, the hash of the key history, of a snapshot file or of a stopped member's data directory. The
 * snapshot file may come from etcd or Kvorum. The result is the same as that of a member's HashKV call. Revision 0
 * means the latest revision. For a data directory, this function holds the index of all keys in memory.
 */
export async function hashKvOfFile(path: string, revision: Revision, waitMs: number): Promise<HashKvResult> {
  if (!(await nodeDisk.exists(path))) throw new CommandError(`stat ${path}: no such file or directory`);
  await rejectStoreCopy(path);
  if (await isFolder(path)) return hashOfMember(path, revision, waitMs);
  const file = await nodeDisk.open(path, "read");
  try {
    if (!(await BboltReader.isDatabase(file))) throw new CommandError("invalid database");
    return await hashOfDatabase(file, revision);
  } finally {
    await file.close();
  }
}

async function hashOfDatabase(file: DiskFile, revision: Revision): Promise<HashKvResult> {
  const reader = await BboltReader.open(file);
  const hasher = await DatabaseHasher.open(reader, file, revision);
  for await (const rows of reader.rows("key"))
    for (const [key, value] of rows) {
      checkRecord(file, value);
      hasher.record(key, value);
    }
  return hasher.finish().catch(explainRevision);
}

/** Refuses a record that a member could not load, as etcd's etcdutl does. */
function checkRecord(file: DiskFile, record: Uint8Array): void {
  try {
    decodeRecord(record);
  } catch (error) {
    throw Object.assign(new SnapshotError(`its keys cannot be read: ${messageOf(error)}`, file.path), { cause: error });
  }
}

function hashOfMember(dataDir: string, revision: Revision, waitMs: number): Promise<HashKvResult> {
  const advice = 'stop the member, or query it with "etcdctl endpoint hashkv"';
  return withStoppedMember(dataDir, { waitMs, advice }, async ({ store }) => {
    const machine = new StateMachine(MACHINE_OPTIONS);
    await loadStore(store, machine);
    const hasher = createHasher(machine, revision);
    await forEachRow(store, RECORDS, ([key, value]) => hasher.row(splitBucketKey(key).key, value));
    return hasher.result();
  });
}

function createHasher({ mvcc }: StateMachine, revision: Revision): HashKv {
  try {
    const { compactRevision } = mvcc;
    // A negative revision precedes all rows. etcd's etcdutl accepts it and hashes no rows.
    if (revision < 0) return new HashKv({ revision, compactRevision, keep: new KeepSet(compactRevision) });
    const point = mvcc.hashPoint(revision);
    return new HashKv({ ...point, keep: runToCompletion(mvcc.buildKeepSet(point)) });
  } catch (error) {
    return explainRevision(error);
  }
}

function explainRevision(error: unknown): never {
  if (!(error instanceof DomainError)) throw error;
  const reason = error.fault === "compacted" ? "has been compacted" : "is a future revision";
  throw new CommandError(`mvcc: required revision ${reason}`, 1, { cause: error });
}
