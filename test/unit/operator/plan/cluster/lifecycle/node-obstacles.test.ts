import { expect, test } from "vitest";
import {
  canRestartOnNode,
  obstaclesAfterStop,
  obstaclesBeforeStop,
} from "#/operator/plan/cluster/lifecycle/node-obstacles.ts";
import { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import { plan } from "#/operator/plan/plan.ts";
import {
  NOW_MS,
  claim,
  observed,
  pod,
  unreachable,
  replacing,
  restoreRequested,
} from "#/test/unit/operator/plan/observed.ts";

const node = (state, isCordoned = false) => ({ name: "n", state, isCordoned });
const LONG_AGO = { sinceMs: NOW_MS - 200_000, unresponsiveSinceMs: NOW_MS - 200_000 };
const requested = (overrides) => observed(3, { ...restoreRequested(), ...overrides });
const withLast = (overrides) => ({ pods: [pod(0), pod(1), unreachable(2, overrides)] });
const withSeedOn = (seedNode) => ({ claims: [claim(0, { node: seedNode }), claim(1), claim(2)] });

test.each([
  ["an unreachable node", withLast({ node: node("Unreachable") }), /x-2 .* node n\b.*kubectl taint node n /],
  ["a node that has just died", withLast({ node: node("Ready") }), /x-2 does not respond.*node n may be down/],
  ["a node that it may not read", withLast({ node: node("Unknown"), ...LONG_AGO }), /node n may be down/],
  ["a cordoned node", withSeedOn(node("Ready", true)), /kubectl uncordon n/],
  ["a deleted node", { ...withSeedOn(node("Gone")), members: undefined }, /kubectl delete pvc\/data-x-0 /],
])("a restore stops no pod beside %s, and names it", (_name, overrides, message) => {
  expect(plan(requested(overrides))).toMatchObject({
    step: { kind: "Wait" },
    reason: "RestoreBlocked",
    message: expect.stringMatching(message),
  });
});

test.each([
  ["crashes", { node: node("Unknown"), problem: "CrashLoopBackOff" }],
  ["hangs on a live node", { node: node("Ready"), ...LONG_AGO }],
  ["has no node", { isUnscheduled: true }],
])("a restore begins beside a pod that %s", (_name, overrides) => {
  expect(plan(requested(withLast(overrides))).step.kind).toBe("BeginReplacement");
});

/** Returns a restore that has stopped every pod but x-2, whose node has died. */
function stopped(isAbandoned, state, job = "Missing", recorded = {}) {
  return observed(3, {
    ...replacing({ isAbandoned }),
    seedRestore: { store: "s", hasStore: true, job: { kind: job } },
    statefulSet: { replicas: 0, templateObserved: true },
    pods: [unreachable(2, { node: node(state), terminating: true, isForFormerData: true, ...LONG_AGO })],
    members: undefined,
    recorded,
  });
}

test.each(["Unreachable", "Unknown"])("a node in the state %s holds up a restore, but not its rollback", (state) => {
  const observation = stopped(false, state);
  const decision = plan(observation);
  expect(decision).toMatchObject({ reason: "RestoreBlocked", message: expect.stringContaining("taint node n ") });
  expect(JSON.stringify(clusterConditions(observation, decision))).not.toContain("not bootstrapped");
  expect(plan(stopped(true, state)).step.kind).toBe("AbandonReplacement");
});

test.each([
  [59_000, "Wait"],
  [60_000, "AbandonReplacement"],
])("after %i ms of waiting for the Job's deletion, a rollback's step is %s", (ageMs, kind) => {
  const operation = { type: "Resume", phase: "Wait", target: "x", startedMs: NOW_MS - ageMs, attempt: 1 };
  expect(plan(stopped(true, "Unreachable", "Terminating", { operation })).step.kind).toBe(kind);
});

test("a cluster hibernates beside a dead node only if a quorum could resume", () => {
  const hibernating = { cluster: { desired: 0 }, ...withLast({ node: node("Unreachable") }) };
  expect(plan(observed(3, hibernating)).step).toEqual({ kind: "ScaleStatefulSet", replicas: 0 });
  expect(plan(observed(3, { ...hibernating, ...withSeedOn(node("Ready", true)) }))).toMatchObject({
    step: { kind: "Wait" },
    message: expect.stringContaining("taint node n "),
  });
});

const withLastOn = (claimNode, last, fields = {}) => ({
  pods: [pod(0), pod(1), last],
  claims: [claim(0), claim(1), claim(2, { node: claimNode, ...fields })],
});
const CORDONED = node("Ready", true);
const SERVING = pod(2, { node: node("Ready") });

test.each([
  ["a pod that responds on a node that is not ready", withLastOn(undefined, pod(2, { node: node("NotReady") })), 1],
  ["a pod that responds on a node that it may not read", withLastOn(undefined, pod(2, { node: node("Unknown") })), 0],
  ["a crashed pod that is not deleted", withLast({ node: node("Unknown"), problem: "Error", terminating: true }), 1],
  ["a pod that could not return to its cordoned node", withLastOn(CORDONED, SERVING), 1],
  ["such a pod whose claim is being deleted", withLastOn(CORDONED, SERVING, { terminating: true }), 0],
  ["such a pod on a usable node", withLastOn(node("Ready"), SERVING), 0],
  ["a pod that its cordoned node already keeps down", withLastOn(CORDONED, unreachable(2)), 0],
  ["a pod and its volume on one dead node", withLastOn(node("Unreachable"), pod(2, { node: node("Unreachable") })), 1],
])("before a restore stops the pods, it counts the obstacles from %s", (_name, overrides, count) => {
  expect(obstaclesBeforeStop(requested(overrides))).toHaveLength(count);
});

const STUCK = { node: node("Unknown"), terminating: true, ...LONG_AGO };

test.each([
  ["is stuck on a node that it may not read", STUCK, undefined, 1],
  ["has only just been deleted there", { ...STUCK, sinceMs: NOW_MS }, undefined, 0],
  ["is on a deleted node, so that Kubernetes removes it", { ...STUCK, node: node("Gone") }, undefined, 0],
  ["is stuck, and has the volume that a failover promotes", STUCK, { ordinal: 2 }, 1],
  ["is stuck, and a failover promotes another volume", STUCK, { ordinal: 0 }, 0],
])("a replacement of the data counts the obstacles from a pod that %s", (_name, fields, promotion, count) => {
  const observation = observed(3, {
    ...replacing(promotion && { source: "Volume", ...promotion }),
    ...withLast(fields),
  });
  expect(obstaclesAfterStop(observation)).toHaveLength(count);
});

test.each([
  ["Ready", true],
  ["NotReady", false],
  ["Unreachable", false],
])("whether a pod on a node in the state %s could start again is %s", (state, expected) => {
  expect(canRestartOnNode(observed(1, { pods: [pod(0, { node: node(state) })] }), 0)).toBe(expected);
});
