import { expect, test } from "vitest";
import { followRestore } from "../../../../../operator/plan/restore/follow-restore.ts";
import { progressStatus } from "../../../../../operator/plan/restore/restore-status.ts";
import { etcdCluster } from "../../../../support/operator/operator-objects.ts";

test("a restore retries for an hour from its first failure, across Jobs", () => {
  const restore = { metadata: {}, spec: {}, status: {} };
  const stepAtMinute = (minutes: number, reason?: string): string => {
    const nowMs = minutes * 60_000;
    const fetch = { kind: "Running", problem: reason && { reason, message: reason } };
    const step = followRestore({ nowMs, restore, fetch } as never, etcdCluster());
    if (step.kind === "Wait") restore.status = progressStatus(restore as never, step, nowMs);
    return step.kind;
  };
  expect([
    stepAtMinute(0, "Unschedulable"),
    stepAtMinute(1),
    stepAtMinute(70, "Stalled"),
    stepAtMinute(80),
    stepAtMinute(129, "Stalled"),
  ]).not.toContain("Fail");
  expect(stepAtMinute(130, "Stalled")).toBe("Fail");
});

test.each([
  ["is available with all its members", {}, "Complete"],
  ["has a status for an earlier spec", { observedGeneration: 0 }, "Wait"],
  ["is still restoring", { restoring: {} }, "Wait"],
  ["lacks a voter", { voters: 2 }, "Wait"],
  ["has a pod that is not ready", { readyReplicas: 2 }, "Wait"],
  ["is not available", { conditions: [] }, "Wait"],
])("a restore completes only once its cluster is whole and serves: the cluster %s", (_, changes, kind) => {
  const conditions = [{ type: "Available", status: "True" }];
  const status = { clusterID: "c1", observedGeneration: 1, voters: 3, readyReplicas: 3, conditions, ...changes };
  const cluster = { metadata: { name: "x", generation: 1 }, spec: { replicas: 3 }, status };
  expect(followRestore({ restore: { spec: {} }, fetch: { kind: "NotBegun" } }, cluster).kind).toBe(kind);
});
