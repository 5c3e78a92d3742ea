import { join } from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ChangedKeys } from "#/server/storage/snapshot/changed-keys.ts";
import { readSnapshotSummary } from "#/operator/backup/snapshot/snapshot-summary.ts";
import { hashKvOfFile } from "#/server/cli/etcdutl/hash-kv-of-file.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { HashKv, KeepSet } from "#/server/state/mvcc/hash.ts";
import { encodeRecord, encodeTombstone } from "#/server/state/mvcc/record-codec.ts";
import { encodeRevision } from "#/server/storage/backend/revision.ts";
import type { SnapshotRow } from "#/server/storage/snapshot/snapshot-file.ts";
import { goldenFile, goldenPath } from "#/test/support/harness/golden.ts";
import { ETCD_BUCKETS, metaRows, slicesOf } from "#/test/support/storage/snapshot-rows.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { writeDatabase } from "#/test/support/storage/write-database.ts";

interface GoldenMetadata {
  readonly etcdHashKV: { readonly hash: number; readonly compact_revision: number; readonly hash_revision: number };
  readonly etcdutlStatus: { readonly hash: number; readonly totalSize: number; readonly version: string };
}

test.each(["empty", "keys100", "compacted", "auth", "tree3"])(
  "the revisions, hashes, size and version read from etcd's snapshot %s match what etcd and etcdutl reported",
  async (name) => {
    const golden = JSON.parse(new TextDecoder().decode(goldenFile(`snapshots/${name}.json`))) as GoldenMetadata;
    const file = await nodeDisk.open(goldenPath(`snapshots/${name}.db`), "read");
    const { etcdHashKV, etcdutlStatus } = golden;
    const facts = await readSnapshotSummary(file);
    await file.close();
    expect(facts).toMatchObject({
      revision: etcdHashKV.hash_revision,
      compactRevision: etcdHashKV.compact_revision,
      hashKv: etcdHashKV.hash,
      statusHash: etcdutlStatus.hash,
      databaseBytes: etcdutlStatus.totalSize,
      storageVersion: etcdutlStatus.version,
    });
    expect(facts.raftTerm).toBeGreaterThan(0);
    expect(facts.raftIndex).toBeGreaterThan(0);
  },
);

interface Row {
  readonly main: number;
  readonly sub: number;
  readonly key: string;
  readonly isTombstone: boolean;
}

/** Returns each key's newest row up to a revision. This is etcd's keep set without the tombstones. */
function liveRowsAt(rows: readonly Row[], revision: number): readonly Row[] {
  const newest = new Map<string, Row>();
  for (const row of rows) if (row.main <= revision) newest.set(row.key, row);
  return [...newest.values()].filter(({ isTombstone }) => !isTombstone);
}

/**
 * Returns the rows that remain after a compaction to `revision`. The compaction is interrupted after it has visited
 * `rowsDone` rows.
 */
function compactRows(rows: readonly Row[], revision: number, rowsDone = Infinity): readonly Row[] {
  const keep = new Set(liveRowsAt(rows, revision));
  let visitedRows = 0;
  return rows.filter((row) => {
    if (row.main > revision || visitedRows++ >= rowsDone) return true;
    return keep.has(row) || (row.isTombstone && row.main === revision);
  });
}

function encodeRow({ main, sub, key, isTombstone }: Row): SnapshotRow {
  const name = new TextEncoder().encode(key);
  const metadata = { createRevision: main, modRevision: main, version: 1, lease: 0n };
  const value = isTombstone ? encodeTombstone(name) : encodeRecord(name, new Uint8Array([main % 256]), metadata);
  return { bucket: "key", key: encodeRevision(main, sub, isTombstone), value };
}

function metaRow(name: string, revision: number): SnapshotRow {
  return { bucket: "meta", key: new TextEncoder().encode(name), value: encodeRevision(revision, 0, false) };
}

/** Computes HashKV by its definition, with every key in memory. */
function naiveHash(rows: readonly Row[], revision: number, compactRevision: number): number {
  const keep = new KeepSet(compactRevision);
  for (const { main, sub } of liveRowsAt(rows, revision)) keep.add(main, sub);
  const hash = new HashKv({ revision, compactRevision, keep });
  for (const row of rows.map(encodeRow)) hash.row(row.key, row.value);
  return hash.result().hash;
}

/**
 * Random histories: transactions of a few changes each, then up to two compactions. The last compaction may be
 * unfinished.
 */
const histories = fc.record({
  changes: fc.array(
    fc.array(fc.record({ key: fc.constantFrom("a", "b", "c", "d", "e"), isPut: fc.boolean() }), {
      minLength: 1,
      maxLength: 3,
    }),
    { maxLength: 14 },
  ),
  finishedAt: fc.nat(100),
  scheduledAt: fc.nat(100),
  rowsDone: fc.nat(12),
  revisionsBack: fc.nat(8),
});

test("a snapshot's HashKV at any revision matches the naive computation with a finished, an unfinished or no compaction", async () => {
  const folder = tempFolder();
  let run = 0;
  let unfinishedCompactions = 0;
  await fc.assert(
    fc.property(histories, async ({ changes, finishedAt, scheduledAt, rowsDone, revisionsBack }) => {
      const allRows = buildRows(changes);
      const last = allRows.at(-1)?.main ?? 1;
      const finished = finishedAt > last ? -1 : finishedAt;
      const scheduled = scheduledAt > last || scheduledAt < finished ? finished : scheduledAt;
      if (scheduled > finished) unfinishedCompactions++;
      const remainingRows = compactRows(
        finished < 0 ? allRows : compactRows(allRows, finished),
        scheduled,
        scheduled > finished ? rowsDone : 0,
      );
      const meta = [
        ...(finished < 0 ? [] : [metaRow("finishedCompactRev", finished)]),
        ...(scheduled < 0 ? [] : [metaRow("scheduledCompactRev", scheduled)]),
        ...metaRows(),
      ].toSorted((a, b) => Buffer.compare(a.key, b.key));
      const path = join(folder, `${String(run++)}.db`);
      await writeDatabase(nodeDisk, path, ETCD_BUCKETS, () => slicesOf([...remainingRows.map(encodeRow), ...meta]));
      const file = await nodeDisk.open(path, "read");
      const facts = await readSnapshotSummary(file);
      await file.close();
      const revision = Math.max(1, remainingRows.at(-1)?.main ?? 0, scheduled, finished);
      expect(facts).toMatchObject({
        revision,
        compactRevision: scheduled,
        hashKv: naiveHash(remainingRows, revision, scheduled),
      });
      const earlier = Math.max(1, scheduled, revision - revisionsBack);
      expect(await hashKvOfFile(path, earlier, 0)).toEqual({
        revision: earlier,
        compactRevision: scheduled,
        hash: naiveHash(remainingRows, earlier, scheduled),
      });
    }),
    { numRuns: 300 },
  );
  expect(unfinishedCompactions).toBeGreaterThan(20);
});

/** Converts transactions to rows. As in etcd, deleting a key that does not exist changes nothing. */
function buildRows(changes: readonly (readonly { readonly key: string; readonly isPut: boolean }[])[]): readonly Row[] {
  const live = new Set<string>();
  const rows: Row[] = [];
  let main = 2;
  for (const transaction of changes) {
    let sub = 0;
    for (const { key, isPut } of transaction) {
      if (!isPut && !live.delete(key)) continue;
      if (isPut) live.add(key);
      rows.push({ main, sub: sub++, key, isTombstone: !isPut });
    }
    if (sub > 0) main++;
  }
  return rows;
}

test("rejects a database that has no meta bucket", async () => {
  const path = join(tempFolder(), "db");
  await writeDatabase(nodeDisk, path, ["key"], () => slicesOf([]));
  const file = await nodeDisk.open(path, "read");
  await expect(readSnapshotSummary(file)).rejects.toThrow("it has no meta bucket");
  await file.close();
});

test("etcdutl's hash refuses a record that a member could not load", async () => {
  const path = join(tempFolder(), "db");
  const row = { bucket: "key", key: encodeRevision(2, 0, false), value: Uint8Array.of(0x0a, 1, 0x61, 0x2a, 9) };
  await writeDatabase(nodeDisk, path, ETCD_BUCKETS, () => slicesOf([row, ...metaRows()]));
  await expect(hashKvOfFile(path, 0, 0)).rejects.toThrow("its keys cannot be read");
});

const encoder = new TextEncoder();

function keyName(n: number): Uint8Array {
  return encoder.encode(`key/${String(n)}`);
}

test("ChangedKeys tracks the newest row of each of 30,000 keys", () => {
  const keys = new ChangedKeys();
  for (let n = 0; n < 30_000; n++) keys.set(keyName(n), { main: n + 1, sub: n % 7, isTombstone: true });
  expect(keys.countLive()).toBe(0);
  for (let n = 0; n < 30_000; n += 3) keys.set(keyName(n), { main: n + 200_000, sub: 0, isTombstone: false });
  expect(keys.countLive()).toBe(10_000);
  expect(keys.size).toBe(30_000);
  const mismatches = Array.from({ length: 30_000 }, (_, n) => n).filter((n) => {
    const { main, sub, isTombstone } = keys.get(keyName(n)) ?? {};
    return n % 3 === 0
      ? main !== n + 200_000 || sub !== 0 || isTombstone !== false
      : main !== n + 1 || sub !== n % 7 || isTombstone !== true;
  });
  expect(mismatches).toEqual([]);
  expect(keys.get(keyName(30_000))).toBeUndefined();
});
