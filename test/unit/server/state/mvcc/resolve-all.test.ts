import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Pace } from "#/server/lib/base/pace.ts";
import { resolveAll } from "#/server/state/mvcc/resolve-all.ts";

const reservations = (list) => list.filter(Number.isInteger).toSorted((a, b) => a - b);

function* scripted(steps) {
  const got = [];
  for (const step of steps) got.push(...((yield step) ?? []));
  return got;
}

function run(scripts) {
  const parts = scripts.map((steps) => (steps ? { make: () => scripted(steps) } : { value: ["ready"] }));
  const [work, requests] = [resolveAll(parts, new Pace()), []];
  let step = work.next();
  for (; !step.done; step = work.next(step.value?.map?.(({ main }) => main))) requests.push(step.value);
  return { results: step.value, requests };
}

test("each response gets its own records and its reservations", async () => {
  const fetch = fc.array(fc.record({ main: fc.nat(), rowBytes: fc.nat(100_000) }), { minLength: 1, maxLength: 4 });
  const steps = fc.array(fc.oneof(fc.constant(undefined), fc.nat(), fetch), { maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(fc.option(steps)), (scripts) => {
      const { results, requests } = run(scripts);
      expect(results).toEqual(
        scripts.map(
          (script) =>
            script
              ?.filter(Array.isArray)
              .flat()
              .map(({ main }) => main) ?? ["ready"],
        ),
      );
      expect(reservations(requests)).toEqual(reservations(scripts.flat()));
    }),
  );
});

test.each([
  [100, 300, [100]],
  [300, 300, [256, 44]],
  [3, 200_000, [2, 1]],
])("%i gets of %i bytes fetch in batches of %j", (count, rowBytes, batches) => {
  const { requests } = run(Array.from({ length: count }, (_, main) => [[{ main, rowBytes }]]));
  expect(requests.map(({ length }) => length)).toEqual(batches);
});
