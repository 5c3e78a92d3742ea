import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { encodeRecord, recordValue } from "#/server/state/mvcc/record-codec.ts";
import { sortByValue } from "#/server/state/mvcc/sort-by-value.ts";

const METADATA = { createRevision: 1, modRevision: 1, version: 1, lease: 0n };

function* fetched(records) {
  yield;
  return records;
}

test("dropping records as they arrive gives the start of a stable sort", async () => {
  const values = fc.array(fc.array(fc.uint8Array({ maxLength: 2, max: 2 })));
  const limit = fc.constantFrom(1, 2, 5, Infinity);
  await fc.assert(
    fc.property(values, fc.constantFrom("ascending", "descending"), limit, (valueBatches, direction, count) => {
      const batches = valueBatches.map((batch, n) =>
        batch.map((value, m) => encodeRecord(Uint8Array.of(n, m), value, METADATA)),
      );
      const sign = direction === "ascending" ? 1 : -1;
      const sorted = batches.flat().toSorted((a, b) => sign * Buffer.compare(recordValue(a), recordValue(b)));
      expect(runToCompletion(sortByValue(batches.map(fetched), direction, count))).toEqual(sorted.slice(0, count));
    }),
    { numRuns: 500 },
  );
});
