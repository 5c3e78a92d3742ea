import * as fc from "fast-check";
import { expect, test } from "vitest";
import { KeepSet } from "#/server/state/mvcc/hash.ts";

test("a keep set (the revisions that a compaction retains) contains exactly the added revisions up to its compact revision", async () => {
  const base = fc.constantFrom(0, 2 ** 31 - 30, 2 ** 50);
  const revision = fc.tuple(fc.nat(70), fc.oneof(fc.constant(0), fc.nat(70), fc.constant(40_000)));
  await fc.assert(
    fc.property(base, fc.array(revision, { maxLength: 200, size: "max" }), (first, added) => {
      const keep = new KeepSet(first + 60);
      for (const [main, sub] of added) keep.add(first + main, sub);
      const subs = [...Array.from({ length: 72 }, (_, sub) => sub), 40_000];
      const all = Array.from({ length: 72 }, (_, main) => subs.map((sub) => [main, sub] as const)).flat();
      const found = all.filter(([main, sub]) => keep.has(first + main, sub));
      expect(new Set(found.map(String))).toEqual(new Set(added.filter(([main]) => main <= 60).map(String)));
    }),
  );
});
