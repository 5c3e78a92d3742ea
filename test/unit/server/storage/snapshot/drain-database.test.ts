import { join } from "node:path";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { drainDatabase } from "#/server/storage/snapshot/drain-database.ts";
import { readDatabase, type SnapshotRow } from "#/server/storage/snapshot/snapshot-file.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { ETCD_BUCKETS, gather, metaRows, putRow, slicesOf } from "#/test/support/storage/snapshot-rows.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { writeDatabase } from "#/test/support/storage/write-database.ts";

function sortRows(rows: readonly SnapshotRow[]): readonly SnapshotRow[] {
  return rows.toSorted((a, b) => a.bucket.localeCompare(b.bucket) || Buffer.compare(a.key, b.key));
}

test("drainDatabase yields every row of a database that Kvorum wrote, and shrinks the file while reading it", async () => {
  const path = join(tempFolder(), "ours.db");
  const puts = Array.from({ length: 9000 }, (_, i) =>
    putRow(i + 2, `key${String(i)}`, new Uint8Array(i % 100 === 0 ? 30_000 : 600)),
  );
  const rows = [...puts, ...metaRows()];
  const { databaseBytes } = await writeDatabase(nodeDisk, path, ETCD_BUCKETS, () => slicesOf(rows));
  const file = await nodeDisk.open(path, "existing");
  const drainedRows: SnapshotRow[] = [];
  let bytes = 0;
  for await (const slice of drainDatabase(file)) {
    drainedRows.push(...slice);
    for (const { value } of slice) bytes += value.length;
    expect(bytes + (await file.size())).toBeLessThan(databaseBytes + 2 * 1024 * 1024);
  }
  expect(sortRows(drainedRows)).toEqual(sortRows(rows));
  expect(await file.size()).toBeLessThan(2 * 1024 * 1024);
  await file.close();
});

test.each(["keys100", "compacted", "auth", "tree3"])(
  "drainDatabase yields every row of etcd's database %s",
  async (name) => {
    const path = join(tempFolder(), "theirs.db");
    const file = await nodeDisk.open(path, "create");
    await file.write([goldenFile(`snapshots/${name}.db`)], 0);
    const expected = await gather(readDatabase(file));
    expect(sortRows(await gather(drainDatabase(file)))).toEqual(sortRows(expected));
    await file.close();
  },
);
