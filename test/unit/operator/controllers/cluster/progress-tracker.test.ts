import { expect, test } from "vitest";
import { ProgressTracker } from "#/operator/controllers/cluster/progress-tracker.ts";

test("a growing count is progress, even if it has started over up to three times", () => {
  const tracker = new ProgressTracker();
  const reports = [0, 5, 5, 9, undefined, 3, 4, 1, 4, 1, 4, 1, 4, 5];
  const times = reports.map((progress, nowMs) => tracker.update("c", new Map([["p", progress]]), nowMs).get("p")?.atMs);
  expect(times).toEqual([undefined, 1, 1, 3, 3, 3, 6, 6, 8, 8, 10, 10, 10, 13]);
});

test("a restarted operator gives a silent pod its time if the status shows the pod at work", () => {
  const tracker = new ProgressTracker();
  const reports = new Map(["working", "other"].map((uid) => [uid, undefined]));
  tracker.update("c", reports, 5, ["working"]);
  const records = tracker.update("c", reports, 9, ["working"]);
  expect([records.get("working")?.atMs, records.get("other")]).toEqual([5, undefined]);
});
