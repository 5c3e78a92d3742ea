import { expect, test } from "vitest";
import { ProgressTracker } from "../../../../../operator/controllers/cluster/progress-tracker.ts";

test("only a new maximum counts as a pod's progress", () => {
  const tracker = new ProgressTracker();
  const reports = [0, 5, 5, 9, undefined, 3, 9, 10];
  const times = reports.map((progress, nowMs) => tracker.update("c", new Map([["p", progress]]), nowMs).get("p")?.atMs);
  expect(times).toEqual([undefined, 1, 1, 3, 3, 3, 3, 7]);
});
