import { expect, test } from "vitest";
import { unhealthyPodMessage } from "#/operator/plan/cluster/member-pod.ts";
import { keepDiskAdvice } from "#/operator/plan/cluster/volume-problem.ts";
import { plan } from "#/operator/plan/plan.ts";
import { claim, observed, pod, running, unreachable, voter } from "../observed.ts";

test.each([
  [
    { memberId: "a7", ownerClusterId: "c1" },
    'x-2 has the old volume of member a7, which was removed from this cluster: erase that volume or delete its PersistentVolume, and run "kubectl delete pvc/data-x-2 pod/x-2 --wait=false"',
  ],
  [
    { memberId: "m1", ownerClusterId: "c1" },
    "x-2 has the volume of x-1, which is still a member: bind it to the PVC data-x-1",
  ],
  [{ memberId: "a7", ownerClusterId: "c2" }, "x-2 has a volume from another cluster (detail)"],
  [{}, "x-2 has a volume that is not its own (detail)"],
])("a new member whose volume holds %j reports whose it is", (owner, message) => {
  const process = { kind: "Waiting", volume: "Foreign", message: "detail", ...owner };
  const observation = observed(3, { members: [voter(0), voter(1)], pods: [pod(0), pod(1), pod(2, { process })] });
  expect(plan(observation)).toMatchObject({ step: { kind: "Wait" }, reason: "ForeignVolume", message });
  expect(unhealthyPodMessage({ ...observation, members: undefined }, 2)).not.toMatch(/erase|delete/);
});

const LOCAL = { node: { name: "n", state: "Ready" } };

test.each([
  ["a local volume", true, LOCAL, {}, true],
  ["a local volume without a quorum", true, LOCAL, { members: undefined }, false],
  ["a network volume", true, {}, {}, false],
  ["a Secret", false, LOCAL, {}, false],
])(
  "a failed mount of %s is reported, with a command only if that can help",
  (_name, isOfData, tie, rest, hasCommand) => {
    const pods = [unreachable(0, { mountFailure: { report: "FailedMount: why", isOfData } })];
    const message = unhealthyPodMessage(observed(3, { pods, claims: [claim(0, tie)], ...rest }), 0);
    expect(message).toContain("(FailedMount: why)");
    expect(message.includes("kubectl delete")).toBe(hasCommand);
  },
);

test.each([
  ["a healthy voter", {}, false],
  ["unhealthy", { healthy: false }, true],
  ["a learner", { isLearner: true }, true],
])("an unreachable disk must be kept unless a healthy voter is intact: the intact member is %s", (_, member, keeps) => {
  const damaged = pod(1, { process: running(1, { damage: [{ file: "f", reason: "r" }] }) });
  const pods = [unreachable(0), damaged, pod(2, { process: running(2, member) })];
  expect(keepDiskAdvice(observed(3, { pods })) !== undefined).toBe(keeps);
});
