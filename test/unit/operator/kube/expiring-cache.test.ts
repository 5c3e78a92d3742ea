import { expect, test } from "vitest";
import { ExpiringCache } from "#/operator/kube/expiring-cache.ts";

test.each([
  [100, 99, "0.2.0"],
  [100, 100, undefined],
  [Infinity, 1e15, "0.2.0"],
])("a value that may be %d ms old is read after %d ms as %s", (maxAgeMs, nowMs, expected) => {
  const cache = new ExpiringCache(maxAgeMs);
  cache.set("p0", "0.2.0", 0);
  expect([cache.get("p0", nowMs), cache.get("p1", nowMs)]).toEqual([expected, undefined]);
});

test("evicts old entries to limit its size", () => {
  const cache = new ExpiringCache(Infinity, 2);
  const keys = ["p0", "p1", "p2"];
  for (const key of keys) cache.set(key, "0.2.0", 0);
  expect(keys.map((key) => cache.get(key, 0))).toEqual([undefined, "0.2.0", "0.2.0"]);
});
