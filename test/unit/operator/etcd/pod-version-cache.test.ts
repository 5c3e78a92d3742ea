import { expect, test } from "vitest";
import { PodVersionCache } from "../../../../operator/etcd/pod-version-cache.ts";

test("the release of a pod is known once it was said, and that of its successor is not", () => {
  const cache = new PodVersionCache();
  expect(cache.get("p0")).toBeUndefined();
  cache.set("p0", "0.2.0");
  expect(cache.get("p0")).toBe("0.2.0");
  expect(cache.get("p1")).toBeUndefined();
});

test("there is an end to what is remembered", () => {
  const cache = new PodVersionCache();
  for (let index = 0; index < 5000; index++) cache.set(`p${String(index)}`, "0.2.0");
  expect(cache.get("p0")).toBeUndefined();
  expect(cache.get("p4999")).toBe("0.2.0");
});
