import { expect, test } from "vitest";
import { followRestore } from "#/operator/plan/restore/follow-restore.ts";
import { progressStatus } from "#/operator/plan/restore/restore-status.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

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
  ["is still restoring", { seeding: {} }, "Wait"],
  ["lacks a voter", { voters: 2 }, "Wait"],
  ["has a pod that is not ready", { readyReplicas: 2 }, "Wait"],
  ["is not available", { conditions: [] }, "Wait"],
])("a restore completes only once its cluster is whole and serves: the cluster %s", (_, changes, kind) => {
  const conditions = [{ type: "Available", status: "True" }];
  const status = { clusterID: "c1", observedGeneration: 1, voters: 3, readyReplicas: 3, conditions, ...changes };
  const cluster = { metadata: { name: "x", generation: 1 }, spec: { replicas: 3 }, status };
  expect(followRestore({ restore: { spec: {} }, fetch: { kind: "NotBegun" } }, cluster).kind).toBe(kind);
});

/** Returns the step of a restore from a snapshot at revision 50, for a cluster with this status. */
function stepFor(status, fetch, spec = {}) {
  const conditions = [{ type: "Retrying", status: "True", lastTransitionTime: "1970-01-01T00:00:00Z" }];
  const restore = { spec, status: { snapshot: { revision: 50 }, conditions } };
  return followRestore({ nowMs: 3_600_000, restore, fetch, cluster: { status } }, { ...etcdCluster(), status });
}

test.each([
  ["nothing is restored yet", {}, "NotBegun", {}, undefined],
  ["the seed has the data", {}, "Restored", { bumpRevision: false }, 50],
  ["the cluster is bootstrapped", { clusterID: "c1" }, "NotBegun", { bumpRevision: false }, 50],
  ["the revision may have jumped", { clusterID: "c1" }, "NotBegun", {}, undefined],
  ["a bump is still to come", {}, "NotBegun", { bumpRevision: true }, undefined],
  ["the restore is in place", { clusterID: "c1" }, "NotBegun", { inPlace: true }, undefined],
])(
  "without the Job's report, the restored revision follows from the snapshot: %s",
  (_, status, kind, spec, revision) => {
    expect(stepFor(status, { kind }, spec).restoredRevision).toBe(revision);
  },
);

test.each([
  ["True", "ForeignVolume", "VolumeOccupied"],
  ["False", "ForeignVolume", "Fetching"],
  ["True", "MemberUnhealthy", "Fetching"],
])(
  "a degraded cluster fails its restore only for a foreign volume: Degraded is %s with %s",
  (status, reason, result) => {
    const conditions = [{ type: "Degraded", status, reason, message: "" }];
    expect(stepFor({ conditions }, { kind: "NotBegun" }).reason).toBe(result);
  },
);

test("an attempt that is running after an hour of retries may finish", () => {
  const fetch = { kind: "Running", problem: { reason: "Stalled", message: "" } };
  expect([stepFor({}, { ...fetch, isRetrying: true }).kind, stepFor({}, fetch).kind]).toEqual(["Wait", "Fail"]);
});
