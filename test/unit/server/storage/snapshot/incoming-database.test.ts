import { expect, test } from "vitest";
import { encodeRevision } from "#/server/storage/backend/revision.ts";
import type { DiskFile } from "#/server/lib/ports/disk.ts";
import { fileMethods } from "#/server/lib/ports/file-methods.ts";
import { decodeStreamLayout, PAGE_BYTES } from "#/server/storage/snapshot/bbolt-format.ts";
import { layOutDatabase } from "#/server/storage/snapshot/database-stream.ts";
import { incomingDatabase } from "#/server/storage/snapshot/incoming-database.ts";
import type { SnapshotRow } from "#/server/storage/snapshot/snapshot-file.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { ETCD_BUCKETS, gather, metaRows, putRow, slicesOf } from "#/test/support/storage/snapshot-rows.ts";
import { layOutByTotals, writeDatabase } from "#/test/support/storage/write-database.ts";

/** The layout of a release that does not mark its snapshots. */
const layOutUnmarked: typeof layOutDatabase = async (...args) => ({
  ...(await layOutByTotals(...args)),
  firstRecordPage: undefined,
});

/** Returns rows with users whose names look like revisions, and with enough users and leases to fill several leaves. */
function rowsWith(records: number): readonly SnapshotRow[] {
  const small = Array.from({ length: 100 }, (_, i) => putRow(i + 2, "k", new Uint8Array(100)));
  return [
    ...small.map((row) => ({ ...row, bucket: "authUsers" })),
    ...Array.from({ length: records }, (_, i) => putRow(i + 2, `k${String(i)}`, new Uint8Array(i * 20).fill(i))),
    ...small.map(({ key, value }) => ({ bucket: "lease", key: key.subarray(0, 8), value })),
    ...metaRows(),
  ];
}

async function encode(rows: readonly SnapshotRow[], layOut: typeof layOutDatabase): Promise<Uint8Array> {
  const disk = new SimulatedDisk();
  const { databaseBytes } = await writeDatabase(disk, "/sent", ETCD_BUCKETS, () => slicesOf(rows), layOut);
  return (await disk.open("/sent", "read")).read(0, databaseBytes);
}

async function receive(bytes: Uint8Array) {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let from = 0; from < bytes.length; from += 3001) yield bytes.subarray(from, from + 3001);
  }
  const file = await new SimulatedDisk().open("/received", "create");
  let writtenBytes = 0;
  const write: DiskFile["write"] = (buffers, position) => {
    for (const { length } of buffers) writtenBytes += length;
    return file.write(buffers, position);
  };
  const database = await incomingDatabase(chunks(), { ...fileMethods(file), write });
  const rows = await gather(database.rows());
  return { ...database, rows, writtenBytes };
}

function firstRecordKeyOffset(bytes: Uint8Array): number {
  return Buffer.from(bytes).indexOf(
    encodeRevision(2, 0, false),
    decodeStreamLayout(bytes).firstRecordPage * PAGE_BYTES,
  );
}

function asText(rows: readonly SnapshotRow[]): readonly string[] {
  return rows
    .toSorted((a, b) => a.bucket.localeCompare(b.bucket))
    .map(({ bucket, key, value }) => `${bucket} ${Buffer.concat([key, value]).toString("base64")}`);
}

test.each([
  ["exact", 0, layOutDatabase],
  ["exact", 2, layOutDatabase],
  ["exact", 300, layOutDatabase],
  ["reserved", 2, layOutByTotals],
  ["reserved", 300, layOutByTotals],
])("a database (%s layout, %i records) arrives in order without saving its records", async (_, records, layOut) => {
  const rows = rowsWith(records);
  const bytes = await encode(rows, layOut);
  const received = await receive(bytes);
  expect(received).toMatchObject({ isInOrder: true, sizeBytes: bytes.length });
  expect(asText(received.rows)).toEqual(asText(rows));
  expect(received.writtenBytes).toBeLessThan(20 * PAGE_BYTES);
});

test("a database without the mark is saved whole, and yields the same rows", async () => {
  const rows = rowsWith(300);
  const bytes = await encode(rows, layOutUnmarked);
  const received = await receive(bytes);
  expect(received).toMatchObject({ isInOrder: false, sizeBytes: bytes.length, writtenBytes: bytes.length });
  expect(asText(received.rows).toSorted()).toEqual(asText(rows).toSorted());
});

test.each<[string, (bytes: Uint8Array) => Uint8Array]>([
  ["it is not a bbolt database", (bytes) => bytes.subarray(0, 10)],
  ["the database is truncated", (bytes) => bytes.subarray(0, bytes.length / 2)],
  ["the database is truncated", (bytes) => bytes.subarray(0, -1)],
  ["more data follows the last page", (bytes) => Buffer.concat([bytes, Uint8Array.of(0)])],
  ["follows an unused page", (bytes) => bytes.fill(0, 2 * PAGE_BYTES, 3 * PAGE_BYTES)],
  ["holds no records", (bytes) => bytes.with(firstRecordKeyOffset(bytes) + 8, 0)],
  ["keys are out of order", (bytes) => bytes.with(firstRecordKeyOffset(bytes) + 7, 9)],
  ["page 2 has ID 9", (bytes) => bytes.with(2 * PAGE_BYTES, 9)],
  ["extends beyond the end", (bytes) => bytes.with(2 * PAGE_BYTES + 15, 9)],
])("a damaged database is refused: %s", async (reason, damage) => {
  await expect(receive(damage(await encode(rowsWith(300), layOutByTotals)))).rejects.toThrow(reason);
});
