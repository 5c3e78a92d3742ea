import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Doorkeeper } from "#/server/state/mvcc/doorkeeper.ts";
import { RevisionMap } from "#/server/state/mvcc/revision-map.ts";

test("revisions never collide, however large their main and sub revisions are", async () => {
  const mains = [1, 2, 2 ** 32 + 1, 2 ** 43 - 2, 2 ** 43 - 1, 2 ** 43, Number.MAX_SAFE_INTEGER];
  const revisions = mains.flatMap((main) => [0, 1, 1023, 1024, 1025].map((sub) => [main, sub]));
  const changes = fc.array(fc.tuple(fc.nat(revisions.length - 1), fc.boolean()), { maxLength: 100, size: "max" });
  await fc.assert(
    fc.property(changes, (steps) => {
      const [map, model] = [new RevisionMap(), revisions.map(() => undefined)];
      for (const [value, [position, isSet]] of steps.entries()) {
        if (isSet) map.set(...revisions[position], value);
        else map.delete(...revisions[position]);
        model[position] = isSet ? value : undefined;
      }
      expect(revisions.map((revision) => map.get(...revision))).toEqual(model);
    }),
  );
});

test.each([
  [0, 127, true],
  [0, 128, false],
  [63, 64, true],
  [63, 65, false],
  [64, 127, true],
  [64, 128, false],
])(
  "a large read after %i others that is repeated after %i more is admitted to the cache: %s",
  (before, between, isAdmitted) => {
    const doorkeeper = new Doorkeeper();
    const firstReads = Array.from({ length: before + 1 + between }, (_, main) => doorkeeper.admits({ main, sub: 0 }));
    expect([firstReads.includes(true), doorkeeper.admits({ main: before, sub: 0 })]).toEqual([false, isAdmitted]);
  },
);
