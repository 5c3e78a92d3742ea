import { assert, property, array, constantFrom, tuple } from "fast-check";
import { expect, test } from "vitest";
import { LargeMap } from "#/server/lib/base/large-map.ts";

const LONG = "a".repeat(16_384);
const KEYS = Array.from({ length: 40 }, (_, index) => (index % 4 === 0 ? LONG : "") + String(index));

function sorted(entries: Iterable<readonly [string, number]>) {
  return [...entries].toSorted(([, a], [, b]) => a - b);
}

test("a LargeMap behaves like a plain Map", async () => {
  const step = tuple(constantFrom("set", "set", "delete"), constantFrom(...KEYS));
  await assert(
    property(array(step, { maxLength: 200, size: "max" }), (steps) => {
      const [large, plain] = [new LargeMap<number>(4), new Map<string, number>()];
      for (const [index, [kind, key]] of steps.entries()) {
        if (kind === "delete") expect(large.delete(key)).toBe(plain.delete(key));
        else {
          large.set(key, index);
          plain.set(key, index);
        }
        expect(large.size).toBe(plain.size);
      }
      for (const key of KEYS) expect([large.get(key), large.has(key)]).toEqual([plain.get(key), plain.has(key)]);
      expect(sorted(large)).toEqual(sorted(plain));
      expect(new Set(large.keys())).toEqual(new Set(plain.keys()));
      expect(new Set(large.values())).toEqual(new Set(plain.values()));
    }),
  );
});
