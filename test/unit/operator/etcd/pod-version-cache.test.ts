import { expect, test } from "vitest";
import { PodVersionCache } from "../../../../operator/etcd/pod-version-cache.ts";

test("the release of a pod is known once it was said, and that of its successor is not", () => {
  const releases = new PodVersionCache();
  expect(releases.get("p0")).toBeUndefined();
  releases.set("p0", "0.2.0");
  expect(releases.get("p0")).toBe("0.2.0");
  expect(releases.get("p1")).toBeUndefined();
});

test("there is an end to what is remembered", () => {
  const releases = new PodVersionCache();
  for (let at = 0; at < 5000; at++) releases.set(`p${String(at)}`, "0.2.0");
  expect(releases.get("p0")).toBeUndefined();
  expect(releases.get("p4999")).toBe("0.2.0");
});
