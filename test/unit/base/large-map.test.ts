import { assert, property, array, constantFrom, tuple } from "fast-check";
import { expect, test } from "vitest";
import { IdMap } from "../../../server/base/id-map.ts";
import { LargeMap } from "../../../server/base/large-map.ts";
import { cpuMsOf } from "../../support/cpu-time.ts";

const LONG = "a".repeat(16_384);
const KEYS = Array.from({ length: 40 }, (_, at) => (at % 4 === 0 ? LONG : "") + String(at));

function sorted(entries: Iterable<readonly [string, number]>) {
  return [...entries].toSorted(([, a], [, b]) => a - b);
}

test("a map in parts holds what a plain one holds", () => {
  const step = tuple(constantFrom("set", "set", "delete"), constantFrom(...KEYS));
  assert(
    property(array(step, { maxLength: 200, size: "max" }), (steps) => {
      const [large, plain] = [new LargeMap<number>(4), new Map<string, number>()];
      for (const [at, [kind, key]] of steps.entries()) {
        if (kind === "delete") expect(large.delete(key)).toBe(plain.delete(key));
        else {
          large.set(key, at);
          plain.set(key, at);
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

/** CPU time to fill a map, in ms. */
function costOf<K>(map: { set(key: K, value: true): unknown }, keys: readonly K[]): number {
  return cpuMsOf(() => {
    for (const key of keys) map.set(key, true);
  });
}

test("long keys of one length do not collide, as they do in a plain map", () => {
  const keys = Array.from({ length: 1000 }, (_, at) => Buffer.from(LONG + String(1000 + at)).toString("latin1"));
  expect(costOf(new LargeMap(), keys)).toBeLessThan(costOf(new Map(), keys) / 2);
});

test("nor do ids that V8 takes for alike: it hashes the low 64 bits, and in a way that can be reversed", () => {
  const ids = Array.from({ length: 20_000 }, (_, at) => BigInt(at) << 64n);
  expect(costOf(new IdMap(), ids)).toBeLessThan(costOf(new Map(), ids) / 2);
});
