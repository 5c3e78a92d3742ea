import { expect, test } from "vitest";
import { ProgressTracker } from "../../../../../operator/controllers/cluster/progress-tracker.ts";

test("a pod counts as making progress only when it reports a higher value than ever before", () => {
  const tracker = new ProgressTracker();
  const reports = [0, 5, 5, 9, undefined, 3, 9, 10];
  const times = reports.map((progress, nowMs) => tracker.update("c", new Map([["p", progress]]), nowMs).get("p")?.atMs);
  expect(times).toEqual([undefined, 1, 1, 3, 3, 3, 3, 7]);
});
