import { META } from "../../../server/backend/buckets.ts";
import { decodeRevision, encodeRevision, type RevisionKey } from "../../../server/backend/revision.ts";
import { must } from "../../../server/base/assert.ts";
import { equalBytes } from "../../../server/base/bytes.ts";
import { decodeLease, encodeLease, leaseKey } from "../../../server/lease/lease-record.ts";
import { decodeRecord } from "../../../server/mvcc/record-codec.ts";
import type { BboltReader, BboltRow } from "../../../server/snapshot/bbolt-reader.ts";
import type { ChangedKeys } from "../../../server/snapshot/changed-keys.ts";
import { databaseChunks, layOutDatabase } from "../../../server/snapshot/database-stream.ts";
import { MIN_LEAF_BYTES } from "../../../server/snapshot/reserved-layout.ts";
import type { SnapshotRow } from "../../../server/snapshot/snapshot-file.ts";
import { JobError } from "../job-error.ts";
import type { NewerRows } from "./newer-rows.ts";

/** The time of a lease that had expired before the archiver could ask for it. */
const UNKNOWN_LEASE_SECONDS = 60;

/** A base backup and the rows that follow it. `changed` has the newest row of each key that the segments change. */
export interface MergeParts {
  readonly base: BboltReader;
  readonly baseRevision: number;
  readonly newer: NewerRows;
  readonly changed: ChangedKeys;
  readonly target: number;
}

/** The database that the cluster would have if it had stopped at the target and been compacted there, in pieces. */
export async function* mergedDatabase(parts: MergeParts): AsyncGenerator<Uint8Array> {
  const revision = await noteBaseHistory(parts);
  // A wrong revision in the manifest would skip writes, or repeat them.
  if (revision !== parts.baseRevision)
    throw new JobError(
      "Damaged",
      `it has revision ${String(revision)}, and its manifest says ${String(parts.baseRevision)}`,
    );
  const buckets = await parts.base.buckets();
  const layout = await layOutDatabase(buckets, slices(parts, buckets), MIN_LEAF_BYTES);
  yield* databaseChunks(layout, buckets, slices(parts, buckets));
}

/**
 * Up to its last compaction, the base has one row for each key. Only the keys with later rows have to be remembered.
 * Returns the base's revision.
 */
async function noteBaseHistory({ base, baseRevision, changed }: MergeParts): Promise<number> {
  const compacted = await valueOf(base, "meta", META.finishedCompactRevision);
  const scheduled = await valueOf(base, "meta", META.scheduledCompactRevision);
  const finished = compacted ? revisionOf(compacted).main : 0;
  let newest = Math.max(1, finished, scheduled ? revisionOf(scheduled).main : 0);
  for await (const rows of base.rows("key"))
    for (const [name, record] of rows) {
      const revision = revisionOf(name);
      if (revision.main <= finished) continue;
      newest = Math.max(newest, revision.main);
      const { key } = decodeRecord(record);
      if ((changed.get(key)?.main ?? 0) <= baseRevision) changed.set(key, revision);
    }
  return newest;
}

async function* slices(parts: MergeParts, buckets: readonly string[]): AsyncGenerator<readonly SnapshotRow[]> {
  const { base, newer } = parts;
  const baseLeases = new Set<bigint>();
  for (const bucket of buckets) {
    const inBucket = ([key, value]: BboltRow): SnapshotRow => ({ bucket, key, value });
    if (bucket === "key") {
      for await (const rows of base.rows(bucket))
        yield rows.filter((row) => stays(parts, row, baseLeases)).map(inBucket);
      yield* newer.slices();
    } else if (bucket === "lease") yield sorted(await leaseRows(parts, baseLeases)).map(inBucket);
    else if (bucket === "meta") yield sorted(await metaRows(parts)).map(inBucket);
    else if (bucket !== "alarm") for await (const rows of base.rows(bucket)) yield rows.map(inBucket);
  }
}

/** Whether a row of the base is its key's newest. If so, its lease is added to `leases`. */
function stays({ changed, target }: MergeParts, [name, record]: BboltRow, leases: Set<bigint>): boolean {
  const { main, sub, isTombstone } = revisionOf(name);
  if (isTombstone) return main === target;
  const { key, lease } = decodeRecord(record);
  const newest = changed.get(key);
  if (newest && (newest.main !== main || newest.sub !== sub)) return false;
  if (lease !== 0n) leases.add(lease);
  return true;
}

/** A key whose lease has no row would never expire. A lease without keys is left out, because it may have been revoked. */
async function leaseRows({ base, newer }: MergeParts, baseLeases: ReadonlySet<bigint>): Promise<readonly BboltRow[]> {
  const seconds = new Map([...[...baseLeases].map((id) => [id, 0] as const), ...newer.leases]);
  for await (const rows of base.rows("lease"))
    for (const [, value] of rows) {
      const { id, ttlSeconds } = decodeLease(value);
      if (seconds.get(id) === 0) seconds.set(id, ttlSeconds);
    }
  return [...seconds].map(([id, granted]) => {
    return [leaseKey(id), encodeLease({ id, ttlSeconds: granted || UNKNOWN_LEASE_SECONDS, remainingTtlSeconds: 0 })];
  });
}

async function metaRows({ base, target }: MergeParts): Promise<readonly BboltRow[]> {
  const replaced = [META.scheduledCompactRevision, META.finishedCompactRevision];
  const rows = await allRows(base, "meta");
  return [
    ...rows.filter(([key]) => !replaced.some((name) => equalBytes(name, key))),
    ...replaced.map((name) => [name, encodeRevision(target, 0, false)] as const),
  ];
}

async function valueOf(reader: BboltReader, bucket: string, name: Uint8Array): Promise<Uint8Array | undefined> {
  return (await allRows(reader, bucket)).find(([key]) => equalBytes(key, name))?.[1];
}

async function allRows(reader: BboltReader, bucket: string): Promise<readonly BboltRow[]> {
  const all: BboltRow[] = [];
  for await (const rows of reader.rows(bucket)) all.push(...rows);
  return all;
}

function sorted(rows: readonly BboltRow[]): readonly BboltRow[] {
  return rows.toSorted(([a], [b]) => Buffer.compare(a, b));
}

function revisionOf(name: Uint8Array): RevisionKey {
  return must(decodeRevision(name), "the base was checked, so its rows are named by revisions");
}
