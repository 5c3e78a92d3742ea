import * as fc from "fast-check";
import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { IntervalTree } from "#/server/state/mvcc/interval-tree.ts";

const name = fc.string({ minLength: 0, maxLength: 2, unit: fc.constantFrom("a", "b", "c", "d") });
const interval = fc.tuple(name, fc.option(name, { nil: undefined }));

test("a stabbing query finds exactly the intervals that contain the key, after any additions and removals", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), interval), { maxLength: 150 }), name, (steps, key) => {
      const tree = new IntervalTree<string>();
      const model = new Map<string, [string, string | undefined]>();
      for (const [isAdd, [from, to]] of steps) {
        const id = JSON.stringify([from, to]);
        expect(tree.get(from, to)).toBe(model.has(id) ? id : undefined);
        if (isAdd && !model.has(id)) {
          tree.add(from, to, id);
          model.set(id, [from, to]);
        } else if (!isAdd && model.delete(id)) tree.remove(from, to);
      }
      expect(tree.size).toBe(model.size);
      const found: string[] = [];
      tree.forEachContaining(key, (id) => found.push(id));
      const expected = [...model].filter(([, [from, to]]) => from <= key && (to === undefined || key < to));
      expect(found.toSorted()).toEqual(expected.map(([id]) => id).toSorted());
    }),
    { numRuns: 300 },
  );
});

test("handles 20,000 intervals inserted in sorted order or in the order of a predictable random sequence", () => {
  const random = seededRandom(1);
  const predicted = Array.from({ length: 20_000 }, () => random.below(0x7fffffff));
  for (const numbers of [predicted, predicted.toSorted((a, b) => a - b)]) {
    const tree = new IntervalTree<true>();
    for (const from of new Set(numbers)) tree.add(String(from).padStart(10, "0"), undefined, true);
    let found = 0;
    tree.forEachContaining("z", () => found++);
    expect(found).toBe(tree.size);
  }
});
