import { expect, test } from "vitest";
import { ChurnMap } from "#/server/lib/base/churn-map.ts";

test("keeps its entries and their order when the underlying map is re-created", () => {
  const [churning, plain] = [new ChurnMap<number, number>(), new Map<number, number>()];
  for (const map of [churning, plain]) {
    for (let key = 0; key < 30_000; key++) {
      map.set(key, key);
      if (key % 10 !== 0) map.delete(key - 20);
    }
  }
  expect([...churning.values()]).toEqual([...plain.values()]);
  expect([churning.size, churning.get(10), churning.has(11)]).toEqual([plain.size, 10, false]);
});
