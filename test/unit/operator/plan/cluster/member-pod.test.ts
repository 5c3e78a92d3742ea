import { expect, test } from "vitest";
import { isHealthy, isOutOfReach, unhealthyPodMessage } from "#/operator/plan/cluster/member-pod.ts";
import { claim, observed, pod, running, unreachable, voter, waiting } from "../observed.ts";

const STARTING = { kind: "Starting" };
const failing = (step) => running(0, { healthy: false, errors: ["no leader"], task: { step, doneBytes: 0 } });

test.each([
  [
    "a defragmentation explains why a member is starting",
    { ...STARTING, task: failing("Defragmenting").task },
    /defragm/,
  ],
  ["a defragmentation does not explain why a running member fails", failing("Defragmenting"), /unhealthy .*no leader/],
  ["a snapshot explains why a running member fails", failing("ReceivingSnapshot"), /^x-0 is receiving a snapshot/],
])("%s", (_, process, message) => {
  expect(unhealthyPodMessage(observed(1, { pods: [pod(0, { process })] }), 0)).toMatch(message);
});

test("a claim that looks unbound is not blamed for a pod whose process responds", () => {
  const claims = [claim(0, { unbound: { phase: "Pending" } })];
  expect(unhealthyPodMessage(observed(1, { claims, pods: [unreachable(0)] }), 0)).toMatch(/PVC data-x-0 .* Pending/);
  expect(unhealthyPodMessage(observed(1, { claims, pods: [waiting(0, "Empty")] }), 0)).not.toContain("PVC");
});

test.each([
  ["waits for the pod", {}, /add a node that fits, or relax spec\.resources or spec\.scheduling$/],
  ["cannot be provisioned", { hasProvisioningFailed: true }, /check that StorageClass and its provisioner$/],
])("the advice for an unscheduled pod depends on why its claim is pending: it %s", (_, unbound, advice) => {
  const claims = [claim(0, { unbound: { phase: "Pending", ...unbound } })];
  const pods = [unreachable(0, { isUnscheduled: true })];
  expect(unhealthyPodMessage(observed(1, { claims, pods }), 0)).toMatch(advice);
});

test.each([
  ["does not respond", {}, true],
  ["responds only on its peer port", { process: STARTING }, true],
  ["is not ready", { ready: false }, false],
  ["has a container that is not running", { problem: "CrashLoopBackOff" }, false],
  ["is on an unreachable node", { node: { name: "n", state: "Unreachable" } }, false],
  ["is on a deleted node", { node: { name: "n", state: "Gone" } }, false],
  ["refuses to start", { process: { ...STARTING, refusesToStart: true } }, false],
  ["reports an impairment", { process: { ...STARTING, impairment: "WalStalled" } }, false],
  ["responds", { process: running(0) }, false],
])("the operator suspects its own connection only if nothing else explains the silence: a pod %s", (_, fields, is) => {
  expect(isOutOfReach({ ...unreachable(0, { ready: true }), ...fields })).toBe(is);
});

test.each([
  ["serves", [pod(0)], true],
  ["is missing", [], false],
  ["is being deleted", [pod(0, { terminating: true })], false],
  ["runs another member", [pod(0, { process: running(0, { memberId: "m9" }) })], false],
  ["reports a failure", [pod(0, { process: running(0, { healthy: false }) })], false],
  ["requires a login", [pod(0, { process: { kind: "LoginRequired", memberId: "m0", healthy: true } })], false],
])("a member is healthy only if a pod that stays is known to serve as that member: its pod %s", (_, pods, expected) => {
  expect(isHealthy(observed(1, { pods }), voter(0))).toBe(expected);
});
