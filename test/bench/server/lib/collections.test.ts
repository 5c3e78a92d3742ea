import { expect, test } from "vitest";
import { Fifo } from "#/server/lib/base/fifo.ts";
import { IdMap } from "#/server/lib/base/id-map.ts";
import { LargeMap } from "#/server/lib/base/large-map.ts";
import { cpuMsOf } from "#/test/support/time/cpu-time.ts";

const LONG_PREFIX = "a".repeat(16_384);

test("a long Fifo is emptied in linear time", () => {
  const queue = new Fifo<object>();
  for (let index = 0; index < 200_000; index++) queue.push({});
  const elapsedMs = cpuMsOf(() => {
    while (queue.length > 0) queue.take();
  });
  // With an array's `shift`, this would take a minute.
  expect(elapsedMs).toBeLessThan(500);
});

/** Returns the CPU time to fill a map, in milliseconds. */
function cpuMsToFill<K>(map: { set(key: K, value: true): unknown }, keys: readonly K[]): number {
  return cpuMsOf(() => {
    for (const key of keys) map.set(key, true);
  });
}

test("LargeMap avoids the collisions that long keys of equal length cause in a plain Map", () => {
  const keys = Array.from({ length: 1000 }, (_, index) =>
    Buffer.from(LONG_PREFIX + String(1000 + index)).toString("latin1"),
  );
  expect(cpuMsToFill(new LargeMap(), keys)).toBeLessThan(cpuMsToFill(new Map(), keys) / 2);
});

test("IdMap avoids the ID collisions of a plain Map, where V8 hashes only the low 64 bits with a reversible function", () => {
  const ids = Array.from({ length: 20_000 }, (_, index) => BigInt(index) << 64n);
  expect(cpuMsToFill(new IdMap(), ids)).toBeLessThan(cpuMsToFill(new Map(), ids) / 2);
});
