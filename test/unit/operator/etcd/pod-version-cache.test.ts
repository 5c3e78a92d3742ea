import { expect, test } from "vitest";
import { PodVersionCache } from "../../../../operator/etcd/pod-version-cache.ts";

test("returns the version that was recorded for a pod, and none for another pod", () => {
  const cache = new PodVersionCache();
  expect(cache.get("p0")).toBeUndefined();
  cache.set("p0", "0.2.0");
  expect(cache.get("p0")).toBe("0.2.0");
  expect(cache.get("p1")).toBeUndefined();
});

test("evicts old entries to limit its size", () => {
  const cache = new PodVersionCache();
  for (let index = 0; index < 5000; index++) cache.set(`p${String(index)}`, "0.2.0");
  expect(cache.get("p0")).toBeUndefined();
  expect(cache.get("p4999")).toBe("0.2.0");
});
