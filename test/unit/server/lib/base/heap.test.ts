import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Heap } from "#/server/lib/base/heap.ts";

test("pops items in sorted order", async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer()), (pushed) => {
      const heap = new Heap<number>((a, b) => a < b);
      for (const item of pushed) heap.push(item);
      const popped: number[] = [];
      for (let item = heap.pop(); item !== undefined; item = heap.pop()) popped.push(item);
      expect(popped).toEqual(pushed.toSorted((a, b) => a - b));
    }),
  );
});
