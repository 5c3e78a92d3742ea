import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BboltWriter } from "#/server/storage/snapshot/bbolt-writer.ts";
import { reservedLayout } from "#/server/storage/snapshot/reserved-layout.ts";

const KEY = new Uint8Array(18);
const VALUES = new Uint8Array(2_000_000);

/**
 * Returns the number of pages that a bbolt file has before its root page. The sixth bucket holds records whose values
 * have the given `lengths`. Each other bucket holds one row, whose value length comes from `otherLengths`.
 */
function countPages(lengths: readonly number[], otherLengths: readonly number[], minLeafBytes?: number) {
  const writer = new BboltWriter();
  for (const [index, otherLength] of otherLengths.entries()) {
    writer.beginBucket(`bucket${String(index)}`, index === 5 ? minLeafBytes : 0);
    for (const length of index === 5 ? lengths : [otherLength]) writer.add(KEY, VALUES.subarray(0, length));
  }
  writer.endBuckets();
  return writer.nextPage;
}

/**
 * Checks that `reservedLayout`, which knows only the records' count and total size, reserves enough pages and few extra
 * ones.
 */
function expectCloseFit(lengths: readonly number[], otherLengths: readonly number[]) {
  const root = countPages([], otherLengths, 0);
  const bytes = lengths.reduce((sum, length) => sum + KEY.length + length, 0);
  const layout = reservedLayout({ root, pages: root + 1 }, { rows: lengths.length, bytes });
  const neededPages = countPages(lengths, otherLengths, layout.minRecordLeafBytes);
  expect(layout.root).toBeGreaterThanOrEqual(neededPages);
  expect(layout.root).toBeLessThan(neededPages * 1.033 + 20);
}

test("the reserved pages fit records of any length, with few pages left over", async () => {
  const run = fc.tuple(fc.nat(1000), fc.oneof(fc.nat(100), fc.nat(5000), fc.nat(140_000), fc.nat(VALUES.length)));
  await fc.assert(
    fc.property(fc.array(run), fc.array(fc.nat(1100), { minLength: 10, maxLength: 10 }), (runs, otherLengths) => {
      expectCloseFit(
        runs.flatMap(([count, length]) => Array.from({ length: count }, () => length)),
        otherLengths,
      );
    }),
  );
});

test("the reserved pages fit 13 GB of leaves that each waste all but one byte of a page", () => {
  const length = 128 * 1024 + 1 - 16 - 16 - KEY.length;
  expectCloseFit(
    Array.from({ length: 100_000 }, () => length),
    [0, 0, 0, 0, 0, 0],
  );
});
