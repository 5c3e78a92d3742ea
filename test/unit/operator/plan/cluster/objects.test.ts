import { describe, expect, test } from "vitest";
import { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import type { ClusterObject, Observation } from "#/operator/plan/cluster/observation.ts";
import { applyObjectsFirst } from "#/operator/plan/cluster/objects.ts";
import { plan } from "#/operator/plan/plan.ts";
import { refusalKey } from "#/operator/plan/cluster/refusal-backoff.ts";
import type { Refusal } from "#/operator/plan/cluster/refusal.ts";
import type { Step } from "#/operator/plan/cluster/step.ts";
import { NOW_MS, observed, voter } from "../observed.ts";

const service = (state: ClusterObject["state"]): ClusterObject => ({ kind: "Service", name: "x-client", state });
const STATEFUL_SET: ClusterObject = { kind: "StatefulSet", name: "x", state: "Different" };
const APPLY = { kind: "ApplyObject", object: "Service", name: "x-client" } as const;

const refusal = (step: Step, overrides: Partial<Refusal> = {}): Refusal => ({
  key: refusalKey(step),
  reason: "ObjectRefused",
  message: "exceeded quota",
  retryAtMs: NOW_MS + 1000,
  ...overrides,
});

function progressing(observation: Observation) {
  return clusterConditions(observation, plan(observation)).find(({ type }) => type === "Progressing");
}

describe("the objects of a cluster", () => {
  test("the objects are created after the cluster's finalizer is added, and before its pods", () => {
    const fresh = { recorded: {}, statefulSet: undefined, pods: [], claims: [], members: undefined };
    const objects = [service("Missing")];
    expect(plan(observed(3, { ...fresh, objects, cluster: { hasFinalizer: false } })).step).toEqual({
      kind: "AddFinalizer",
    });
    expect(plan(observed(3, { ...fresh, objects })).step).toEqual(APPLY);
    expect(plan(observed(3, { ...fresh, objects: [service("AsWanted")] })).step.kind).toBe("ScaleStatefulSet");
  });

  test("the cluster stays Progressing while an object differs from its desired state", () => {
    expect(progressing(observed(3, { objects: [service("Different")] }))).toMatchObject({
      status: "True",
      reason: "ApplyingObjects",
    });
  });

  test("a newly started operator applies each object once, without changing the Progressing condition", () => {
    const observation = observed(3, { objects: [service("Unconfirmed")] });
    expect(plan(observation)).toMatchObject({ step: APPLY, reason: "AsWanted" });
    expect(progressing(observation)).toMatchObject({ status: "False", reason: "AsWanted" });
  });

  test("the objects of a paused cluster are left unchanged", () => {
    expect(plan(observed(3, { objects: [service("Missing")], cluster: { paused: true } })).step.kind).toBe("None");
  });
});

describe("a step that the API server rejects", () => {
  test("a rejected step is reported, and other steps continue", () => {
    const observation = observed(3, {
      objects: [service("Different")],
      refusals: [refusal(APPLY)],
      cluster: { desired: 2 },
    });
    expect(plan(observation).step.kind).toBe("RemoveMember");
    expect(progressing(observation)).toMatchObject({
      status: "False",
      reason: "ObjectRefused",
      message: "exceeded quota",
    });
  });

  test("a rejected step is retried after its backoff, and is still reported", () => {
    const observation = observed(3, {
      objects: [service("Different")],
      refusals: [refusal(APPLY, { retryAtMs: NOW_MS })],
    });
    expect(plan(observation).step).toEqual(APPLY);
    expect(progressing(observation)).toMatchObject({ status: "False", reason: "ObjectRefused" });
  });

  test("another application's ConfigMap with the name of the connection ConfigMap does not affect the Progressing condition", () => {
    const step = { kind: "ApplyObject", object: "ConfigMap", name: "x-connection" } as const;
    const observation = observed(3, { refusals: [refusal(step, { reason: "ForeignObject" })] });
    expect(progressing(observation)).toMatchObject({ status: "False", reason: "AsWanted" });
    expect(progressing({ ...observation, refusals: [refusal(step)] })).toMatchObject({ reason: "ObjectRefused" });
  });

  test("a rejected object blocks the bootstrap if the pods need it", () => {
    const fresh = { recorded: {}, statefulSet: undefined, pods: [], claims: [], members: undefined };
    const foreign = refusal(APPLY, { reason: "ForeignObject", message: "Service x-client is somebody else's" });
    const observation = observed(3, { ...fresh, objects: [service("Missing")], refusals: [foreign] });
    expect(plan(observation).step.kind).toBe("Wait");
    expect(progressing(observation)).toMatchObject({ status: "False", reason: "ForeignObject" });
  });

  test("a rejected scale-up does not block the replacement of a lost member", () => {
    const scale = { kind: "ScaleStatefulSet", replicas: 5 } as const;
    const lost = observed(3, { cluster: { desired: 5 }, refusals: [refusal(scale)] });
    const pods = lost.pods.map((pod) =>
      pod.ordinal === 2 ? { ...pod, ready: false, process: { kind: "Waiting", volume: "Empty" } as const } : pod,
    );
    expect(plan({ ...lost, pods }).step.kind).toBe("StartReplace");
  });

  test("a rejected final backup does not block a deletion forever, and the claims are kept", () => {
    const deletion = { policy: "SnapshotThenDelete", volumeBackups: [], startedMs: NOW_MS - 700_000 } as const;
    const refusals = [refusal({ kind: "FinalBackup", ordinal: 0, purpose: "Compare" })];
    expect(plan(observed(3, { cluster: { deletion }, refusals, statefulSet: undefined, pods: [] }))).toMatchObject({
      step: { kind: "RemoveFinalizer" },
      reason: "FinalBackupFailed",
    });
  });
});

test("a queued upgrade delays only the change to the StatefulSet", () => {
  const other = {
    key: "ns/a",
    change: "Operator",
    lastChange: "Spec",
    isRolling: false,
    pods: [{ upToDate: true, ready: true }],
    isHealthy: true,
    isStuck: false,
  } as const;
  const upgrade = { key: "ns/x", fleet: [other, { ...other, key: "ns/x" }] };
  expect(plan(observed(3, { objects: [STATEFUL_SET], upgrade }))).toMatchObject({ reason: "UpgradeWaiting" });
  expect(plan(observed(3, { objects: [STATEFUL_SET, service("Missing")], upgrade })).step).toEqual(APPLY);
  expect(plan(observed(3, { objects: [STATEFUL_SET], members: [voter(0), voter(1), voter(2)] })).step.kind).toBe(
    "ApplyObject",
  );
});

test.each([
  [2, "ScaleStatefulSet"],
  [3, "Wait"],
])("if only the third pod needs a refused Secret, a new StatefulSet with %i pods leads to %s", (replicas, kind) => {
  const observation = observed(3, {
    statefulSet: undefined,
    objects: [{ kind: "Secret", name: "x-2-tls", state: "Missing", maxPodsIfMissing: 2 }],
    refusals: [refusal({ kind: "ApplyObject", object: "Secret", name: "x-2-tls" })],
  });
  expect(applyObjectsFirst(observation, { step: { kind: "ScaleStatefulSet", replicas } }).step.kind).toBe(kind);
});
