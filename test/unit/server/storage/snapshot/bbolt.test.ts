import * as fc from "fast-check";
import { expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { compareBytes } from "#/server/lib/base/bytes.ts";
import type { DiskFile } from "#/server/lib/ports/disk.ts";
import { BboltReader } from "#/server/storage/snapshot/bbolt-reader.ts";
import {
  BboltWriter,
  encodeMetas,
  type DatabaseLayout,
  type PageAllocator,
} from "#/server/storage/snapshot/bbolt-writer.ts";
import { databaseBytes } from "#/server/storage/snapshot/database-stream.ts";
import { gather } from "#/test/support/storage/snapshot-rows.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

type Row = readonly [Uint8Array, Uint8Array];

async function writeBuckets(buckets: ReadonlyMap<string, readonly Row[]>): Promise<DiskFile> {
  const pages: Uint8Array[] = [];
  const write = (allocator?: PageAllocator): DatabaseLayout => {
    const writer = new BboltWriter(allocator);
    for (const [name, rows] of buckets) {
      writer.beginBucket(name);
      for (const [key, value] of rows) writer.add(key, value);
    }
    return writer.finish();
  };
  const layout = write((bytes) => {
    pages.push(new Uint8Array(bytes));
    return must(pages.at(-1));
  });
  expect(write()).toEqual(layout);
  const file = await new SimulatedDisk().open("/db", "create");
  await file.write([encodeMetas(layout), ...pages], 0);
  expect(await file.size()).toBe(databaseBytes(layout));
  return file;
}

/** Returns rows so large that a leaf page holds 4 and a branch page holds 7. */
function largeRows(count: number): Row[] {
  return Array.from({ length: count }, (_, i) => {
    const key = new Uint8Array(500);
    new DataView(key.buffer).setUint32(0, i);
    return [key, new Uint8Array(500).fill(i)];
  });
}

const anyRows = fc
  .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 40 }), fc.nat(1300)), { maxLength: 120 })
  .map((rows) => {
    const sorted = rows.toSorted(([a], [b]) => compareBytes(a, b));
    const unique = sorted.filter(([key], i) => i === 0 || compareBytes(key, sorted[i - 1]![0]) !== 0);
    return unique.map(([key, size]): Row => [key, new Uint8Array(size).fill(size)]);
  });

test("arbitrary rows in arbitrary buckets are read back as they were written", async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.string({ minLength: 1, maxLength: 5, unit: "grapheme-ascii" }), { maxLength: 6 }),
      fc.array(anyRows, { minLength: 6, maxLength: 6 }),
      async (names, rows) => {
        const buckets = new Map(names.toSorted().map((name, i) => [name, rows[i]!] as const));
        const reader = await BboltReader.open(await writeBuckets(buckets));
        expect(await reader.buckets()).toEqual([...buckets.keys()]);
        for (const [name, expected] of buckets) expect(await gather(reader.rows(name))).toEqual(expected);
        expect(await gather(reader.rows("no such bucket"))).toEqual([]);
      },
    ),
    { numRuns: 60 },
  );
});

test("the writer builds a valid tree for any number of rows, with at least two children per branch", async () => {
  for (let count = 1; count <= 4 * 7 * 7 + 40; count++) {
    const rows = largeRows(count);
    const file = await writeBuckets(new Map([["b", rows]]));
    expect(Math.min(2, ...(await branchSizes(file))), `${count} rows`).toBe(2);
    const readRows = await gather((await BboltReader.open(file)).rows("b"));
    expect(readRows.map(([key]) => new DataView(key.buffer, key.byteOffset).getUint32(0))).toEqual([...rows.keys()]);
  }
});

test.each([2, 3, 4, 5, 6, 7, 8, 9, 17, 33])(
  "the writer builds a valid tree from %d keys that are each longer than a page",
  async (count) => {
    const rows = Array.from({ length: count }, (_, i): Row => {
      const key = new Uint8Array(5000).fill(1);
      key[4999] = i;
      return [key, new Uint8Array(3)];
    });
    const file = await writeBuckets(new Map([["b", rows]]));
    expect(Math.min(2, ...(await branchSizes(file)))).toBe(2);
    expect(await gather((await BboltReader.open(file)).rows("b"))).toEqual(rows);
  },
);

test.each([
  [100, 0.04],
  [2100, 2 / 3],
  [4200, 1.5],
  [9000, 2.5],
  [100_000, 24.5],
])("rows of %d bytes take no more pages than in bbolt, which pairs them", (valueBytes, pagesPerRow) => {
  const writer = new BboltWriter();
  const value = new Uint8Array(valueBytes);
  writer.beginBucket("key");
  for (let i = 0; i < 600; i++) writer.add(new Uint8Array(17), value);
  expect(writer.finish().pages).toBeLessThanOrEqual(600 * pagesPerRow + 8);
});

/**
 * Returns the number of children of every branch page. The file must be newly written, so that its pages are
 * contiguous.
 */
async function branchSizes(file: DiskFile): Promise<number[]> {
  const bytes = await file.read(0, await file.size());
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const sizes: number[] = [];
  for (let offset = 2 * 4096; offset < bytes.length; offset += (1 + view.getUint32(offset + 12, true)) * 4096)
    if (view.getUint16(offset + 8, true) === 1) sizes.push(view.getUint16(offset + 10, true));
  return sizes;
}

test("the reader rejects keys that are out of order", async () => {
  const file = await writeBuckets(new Map([["b", largeRows(10).toReversed()]]));
  await expect(gather((await BboltReader.open(file)).rows("b"))).rejects.toThrow("keys are out of order");
});

test.each([
  ["an inline bucket", 10, /inline bucket: an element points beyond the page/],
  ["a page", 2000, /page \d+: an element points beyond the page/],
])("the reader rejects a value that extends beyond %s, and names the place", async (_, valueBytes, reason) => {
  const file = await writeBuckets(new Map([["b", [[Buffer.from("the key"), new Uint8Array(valueBytes)]]]]));
  // The value's size is the last field before the only key.
  const keyOffset = Buffer.from(await file.read(0, await file.size())).indexOf("the key");
  await file.write([Uint8Array.of(0, 0, 1, 0)], keyOffset - 4);
  await expect(gather((await BboltReader.open(file)).rows("b"))).rejects.toThrow(reason);
});
