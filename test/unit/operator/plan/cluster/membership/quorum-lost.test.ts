import { expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { claim, NOW_MS, observed, pod, unreachable } from "#/test/unit/operator/plan/observed.ts";

const ROLLOUT = { type: "Rollout", phase: "DeletePod", target: "x-0", podUid: "old", startedMs: NOW_MS, attempt: 1 };
const STARTING = { process: { kind: "Starting" } };
const STOPPED = { members: undefined, pods: [], statefulSet: { replicas: 0, templateObserved: true } };

test.each([
  ["the rollout has taken it down", {}, ROLLOUT, "DeletePod"],
  ["its container is not running", { problem: "CrashLoopBackOff" }, undefined, "DeletePod"],
  ["the rollout has not restarted it yet", {}, { ...ROLLOUT, phase: "MoveLeader" }, "Wait"],
  ["it is starting after the rollout's restart", STARTING, ROLLOUT, "Wait"],
  ["it responds despite the kubelet's report", { ...STARTING, problem: "CrashLoopBackOff" }, undefined, "Wait"],
])("without a quorum, an outdated pod restarts only if it is known to be down: %s", (_, fields, operation, kind) => {
  const pods = [{ ...unreachable(0, { upToDate: false }), ...fields }];
  const recorded = { clusterId: "c1", operation };
  expect(plan(observed(1, { members: undefined, pods, recorded })).step.kind).toBe(kind);
});

test("the user is advised to restart only the outdated pods that are not ready", () => {
  const pods = [pod(0, { upToDate: false, terminating: true }), unreachable(1, { upToDate: false }), unreachable(2)];
  expect(plan(observed(3, { pods })).message.match(/kubectl delete pod x-\d/g)).toEqual(["kubectl delete pod x-1"]);
});

test.each([
  ["Hibernate", "Resume"],
  ["Rollout", "Rollout"],
])("when stopped members start again, the operation %s continues as %s", (type, expected) => {
  const recorded = { clusterId: "c1", operation: { ...ROLLOUT, type } };
  expect(plan(observed(3, { ...STOPPED, recorded })).operation.type).toBe(expected);
});

test.each([
  ["the cluster that is being adopted", "former", "former", 3],
  ["another cluster than the adopted one", "former", "other", 1],
  ["no known cluster", undefined, undefined, 1],
])("a claim of another owner gets a pod only in its adoption: it is from %s", (_, adopt, formerUid, replicas) => {
  const claims = [claim(0), claim(2, { isOwned: false, formerUid })];
  expect(plan(observed(1, { ...STOPPED, cluster: { adopt }, claims })).step).toEqual({
    kind: "ScaleStatefulSet",
    replicas,
  });
});
