import { expect, test } from "vitest";
import { SinceTracker } from "#/operator/controllers/cluster/since-tracker.ts";

test("tracks a pod from when it is first listed until it is left out", () => {
  const tracker = new SinceTracker();
  expect([...tracker.update("c", ["a"], 1000)]).toEqual([["a", 1000]]);
  expect([...tracker.update("c", ["a"], 5000)]).toEqual([["a", 1000]]);
  expect([...tracker.update("c", [], 6000)]).toEqual([]);
  expect([...tracker.update("c", ["a"], 7000)]).toEqual([["a", 7000]]);
  tracker.forget("c");
  expect([...tracker.update("c", ["a"], 8000)]).toEqual([["a", 8000]]);
});
