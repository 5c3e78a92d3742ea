import { META } from "../../../server/storage/backend/buckets.ts";
import { decodeRevision, encodeRevision, type RevisionKey } from "../../../server/storage/backend/revision.ts";
import { must } from "../../../server/lib/base/assert.ts";
import { equalBytes } from "../../../server/lib/base/bytes.ts";
import { decodeLease, encodeLease, leaseKey } from "../../../server/state/lease/lease-record.ts";
import { decodeRecord } from "../../../server/state/mvcc/record-codec.ts";
import type { BboltReader, BboltRow } from "../../../server/storage/snapshot/bbolt-reader.ts";
import type { ChangedKeys } from "../../../server/storage/snapshot/changed-keys.ts";
import { databaseChunks, layOutDatabase } from "../../../server/storage/snapshot/database-stream.ts";
import { MIN_LEAF_BYTES } from "../../../server/storage/snapshot/reserved-layout.ts";
import type { SnapshotRow } from "../../../server/storage/snapshot/snapshot-file.ts";
import { JobError } from "../job/job-error.ts";
import type { NewerRows } from "./newer-rows.ts";

/** The TTL for a lease that expired before the archiver could look it up. */
const UNKNOWN_LEASE_SECONDS = 60;

/**
 * The inputs of a merge: a base backup, and the rows that the archive recorded after that backup. A row is one version
 * of a key in etcd's `key` bucket.
 */
export interface MergeInputs {
  readonly base: BboltReader;
  readonly baseRevision: number;
  readonly newerRows: NewerRows;
  /** The revision of the newest row of each key that has changed. */
  readonly changedKeys: ChangedKeys;
  /** The revision that the merged database must have. */
  readonly target: number;
}

/**
 * Yields, in chunks, the database that the cluster would have if it had stopped at the target revision and been
 * compacted there.
 */
export async function* mergedDatabase(inputs: MergeInputs): AsyncGenerator<Uint8Array> {
  const revision = await recordBaseHistory(inputs);
  // If the manifest had the wrong revision, the merge would skip or repeat writes.
  if (revision !== inputs.baseRevision)
    throw new JobError(
      "Damaged",
      `it has revision ${String(revision)}, and its manifest says ${String(inputs.baseRevision)}`,
    );
  const buckets = await inputs.base.buckets();
  const layout = await layOutDatabase(buckets, mergedRowBatches(inputs, buckets), MIN_LEAF_BYTES);
  yield* databaseChunks(layout, buckets, mergedRowBatches(inputs, buckets));
}

/**
 * Adds to `changedKeys` the newest row of each key that changed in the base backup after its last compaction, unless
 * the archive has a newer row. Other keys need no entry, because the base has only one row for each key up to that
 * compaction. Returns the base's revision.
 */
async function recordBaseHistory({ base, baseRevision, changedKeys }: MergeInputs): Promise<number> {
  const finishedValue = await readValue(base, "meta", META.finishedCompactRevision);
  const scheduledValue = await readValue(base, "meta", META.scheduledCompactRevision);
  const compactedRevision = finishedValue ? parseRevisionKey(finishedValue).main : 0;
  let newestRevision = Math.max(1, compactedRevision, scheduledValue ? parseRevisionKey(scheduledValue).main : 0);
  for await (const rows of base.rows("key"))
    for (const [name, record] of rows) {
      const revision = parseRevisionKey(name);
      if (revision.main <= compactedRevision) continue;
      newestRevision = Math.max(newestRevision, revision.main);
      const { key } = decodeRecord(record);
      if ((changedKeys.get(key)?.main ?? 0) <= baseRevision) changedKeys.set(key, revision);
    }
  return newestRevision;
}

async function* mergedRowBatches(
  inputs: MergeInputs,
  buckets: readonly string[],
): AsyncGenerator<readonly SnapshotRow[]> {
  const { base, newerRows } = inputs;
  const baseLeases = new Set<bigint>();
  for (const bucket of buckets) {
    const toSnapshotRow = ([key, value]: BboltRow): SnapshotRow => ({ bucket, key, value });
    if (bucket === "key") {
      for await (const rows of base.rows(bucket))
        yield rows.filter((row) => keepBaseRow(inputs, row, baseLeases)).map(toSnapshotRow);
      yield* newerRows.rowBatches();
    } else if (bucket === "lease") yield sortByKey(await leaseRows(inputs, baseLeases)).map(toSnapshotRow);
    else if (bucket === "meta") yield sortByKey(await metaRows(inputs)).map(toSnapshotRow);
    else if (bucket !== "alarm") for await (const rows of base.rows(bucket)) yield rows.map(toSnapshotRow);
  }
}

/**
 * Checks whether a row of the base backup belongs in the result. A deletion belongs if it is at the target revision.
 * Any other row belongs if it is the newest of its key, and its lease is then added to `leases`.
 */
function keepBaseRow({ changedKeys, target }: MergeInputs, [name, record]: BboltRow, leases: Set<bigint>): boolean {
  const { main, sub, isTombstone } = parseRevisionKey(name);
  if (isTombstone) return main === target;
  const { key, lease } = decodeRecord(record);
  const newestRow = changedKeys.get(key);
  if (newestRow && (newestRow.main !== main || newestRow.sub !== sub)) return false;
  if (lease !== 0n) leases.add(lease);
  return true;
}

/**
 * Returns a row for each lease that still has keys, because a key whose lease has no row would never expire. A lease
 * without keys is left out, because it may have been revoked.
 */
async function leaseRows(
  { base, newerRows }: MergeInputs,
  baseLeases: ReadonlySet<bigint>,
): Promise<readonly BboltRow[]> {
  const ttlSecondsById = new Map([...[...baseLeases].map((id) => [id, 0] as const), ...newerRows.leases]);
  for await (const rows of base.rows("lease"))
    for (const [, value] of rows) {
      const { id, ttlSeconds } = decodeLease(value);
      if (ttlSecondsById.get(id) === 0) ttlSecondsById.set(id, ttlSeconds);
    }
  return [...ttlSecondsById].map(([id, grantedSeconds]) => {
    return [
      leaseKey(id),
      encodeLease({ id, ttlSeconds: grantedSeconds || UNKNOWN_LEASE_SECONDS, remainingTtlSeconds: 0 }),
    ];
  });
}

async function metaRows({ base, target }: MergeInputs): Promise<readonly BboltRow[]> {
  const replacedKeys = [META.scheduledCompactRevision, META.finishedCompactRevision];
  const rows = await readAllRows(base, "meta");
  return [
    ...rows.filter(([key]) => !replacedKeys.some((name) => equalBytes(name, key))),
    ...replacedKeys.map((name) => [name, encodeRevision(target, 0, false)] as const),
  ];
}

async function readValue(reader: BboltReader, bucket: string, name: Uint8Array): Promise<Uint8Array | undefined> {
  return (await readAllRows(reader, bucket)).find(([key]) => equalBytes(key, name))?.[1];
}

async function readAllRows(reader: BboltReader, bucket: string): Promise<readonly BboltRow[]> {
  const bucketRows: BboltRow[] = [];
  for await (const rows of reader.rows(bucket)) bucketRows.push(...rows);
  return bucketRows;
}

function sortByKey(rows: readonly BboltRow[]): readonly BboltRow[] {
  return rows.toSorted(([a], [b]) => Buffer.compare(a, b));
}

function parseRevisionKey(name: Uint8Array): RevisionKey {
  return must(decodeRevision(name), "the base was verified, so its row keys are revisions");
}
