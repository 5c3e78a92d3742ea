import { ALL_BUCKETS, splitBucketKey } from "../../../storage/backend/buckets.ts";
import { scanBatches } from "../../../storage/backend/read-ahead.ts";
import { storeMethods } from "../../../storage/backend/store-methods.ts";
import type { Store, StoreOperation, StoreRow } from "../../../storage/backend/store.ts";
import { must } from "../../../lib/base/assert.ts";
import { byteString, type ByteString } from "../../../lib/base/byte-string.ts";
import { compareBytes } from "../../../lib/base/bytes.ts";
import { findStoppedMember, openStoppedMember } from "../stopped-member/stopped-member.ts";
import type { SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";
import type { DataFolder } from "../data-folder.ts";
import { RestoreError, restoreRows, type RestoreTarget } from "./restore-snapshot.ts";

/** The number of bytes to read from a store at a time. */
const READ_BYTES = 1024 * 1024;

/** The last operation on each row that the WAL's entries change. */
type Changes = Map<ByteString, StoreOperation>;

export interface RestoredMember {
  readonly folder: DataFolder;
  readonly store: Store;
  /** Whether to restore a member that has diverged, or whose WAL cannot be applied to its end. */
  readonly acceptsProblems: boolean;
}

/**
 * Restores from a stopped member's store and WAL, and writes to neither. It needs no hash check, because reading them
 * verifies their checksums. Returns the problem that it has accepted, if any.
 */
export async function restoreStoppedMember(
  target: RestoreTarget,
  { folder, store, acceptsProblems }: RestoredMember,
): Promise<string | undefined> {
  const member = must(await findStoppedMember(target.disk, folder.root), "an open store has a folder");
  const changes: Changes = new Map();
  const { problem } = await openStoppedMember(member, withChanges(store, changes));
  if (problem && !acceptsProblems) throw refusedSourceError(problem.message);
  await restoreRows(target, changedRows(store, changes), folder.root);
  return problem?.message;
}

/** Returns the error for a data directory whose restore may lack acknowledged writes, or hold wrong ones. */
export function refusedSourceError(problem: string): RestoreError {
  return new RestoreError(
    `the source may lack acknowledged writes, or hold wrong data: ${problem}. Nothing was restored. If no better source ` +
      "exists, accept this one with --skip-hash-check",
  );
}

/**
 * Returns a copy of the store that takes no space on a disk, because its writes stay in `changes`. Its lookups see them,
 * and its scans do not.
 */
function withChanges(store: Store, changes: Changes): Store {
  return {
    ...storeMethods(store),
    async write(operations) {
      for (const operation of operations) changes.set(byteString(operation.key), operation);
    },
    async getMany(keys) {
      const stored = await store.getMany(keys);
      return keys.map((key, index) => (changes.get(byteString(key)) ?? { value: stored[index] }).value);
    },
  };
}

/** Yields the rows of etcd's buckets in order, as they are after the changes. */
async function* changedRows(store: Store, changes: Changes): AsyncGenerator<readonly SnapshotRow[]> {
  const descending = [...changes.values()]
    .filter(({ key }) => compareBytes(key, ALL_BUCKETS.from) >= 0)
    .toSorted((a, b) => compareBytes(b.key, a.key));
  for await (const rows of scanBatches(store, ALL_BUCKETS, READ_BYTES)) yield snapshotRows(merge(rows, descending));
  yield snapshotRows(descending.toReversed());
}

/** Merges a batch of rows with the changes up to its last key, which it takes from the end of `descending`. */
function merge(rows: readonly StoreRow[], descending: StoreOperation[]): readonly StoreOperation[] {
  const merged: StoreOperation[] = [];
  for (const [key, value] of rows) {
    let order = -1;
    while (order < 0) {
      const change = descending.at(-1);
      order = change ? compareBytes(change.key, key) : 1;
      merged.push(order <= 0 ? must(descending.pop()) : { key, value });
    }
  }
  return merged;
}

function snapshotRows(operations: readonly StoreOperation[]): readonly SnapshotRow[] {
  return operations.flatMap(({ key, value }) => (value ? [{ ...splitBucketKey(key), value }] : []));
}
