import { expect, test } from "vitest";
import type { Observation, Pod } from "#/operator/plan/cluster/observation.ts";
import type { Operation } from "#/operator/plan/cluster/operation.ts";
import { memberTable } from "#/operator/plan/cluster/status/member-table.ts";
import { plan } from "#/operator/plan/plan.ts";
import type { MemberStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import { NOW_MS, observed, pod, running } from "../observed.ts";

const LONG_AGO_MS = NOW_MS - 3 * 3_600_000;
const STARTING = { kind: "Starting", memberId: "m0" } as const;
const BEHIND = running(0, { healthy: false, isLeader: false });

function during(type: Operation["type"] | undefined, size: number, slow: Pod): Observation {
  const operation = type && { type, phase: "DeletePod", target: "x-0", startedMs: LONG_AGO_MS, attempt: 1 };
  return observed(size, {
    pods: [slow, pod(1), pod(2)].slice(0, size),
    recorded: { clusterId: "c1", operation },
    ...(size === 1 && { members: undefined }),
  });
}

test.each([
  ["a rollout, for a starting member", 600, "Rollout", 3, STARTING, "RolloutInProgress", "RolloutStalled"],
  ["a rollout, for a member that is behind", 120, "Rollout", 3, BEHIND, "RolloutInProgress", "RolloutStalled"],
  ["a rollout, for the kubelet's probe", 120, "Rollout", 3, running(0), "RolloutInProgress", "RolloutStalled"],
  ["a rollout of a single member", 120, "Rollout", 1, STARTING, "RolloutInProgress", "QuorumLost"],
  ["a resumption without a quorum", 600, "Resume", 1, STARTING, "Resuming", "QuorumLost"],
  ["a resumption with a quorum", 120, "Resume", 3, STARTING, "Resuming", "MemberUnhealthy"],
  ["the kubelet's probe", 60, undefined, 3, running(0), "WaitingForPod", "MemberUnhealthy"],
] as const)("the limit of %s is %i s after the last progress", (_, seconds, type, size, process, ...expected) => {
  const reasons = [1000 * seconds - 1, 1000 * seconds].map((ageMs) => {
    const slow = pod(0, { process, ready: false, sinceMs: LONG_AGO_MS, lastProgressMs: NOW_MS - ageMs });
    return plan(during(type, size, slow)).reason;
  });
  expect(reasons).toEqual(expected);
});

test.each([
  [{ task: { step: "LoadingStore", doneBytes: 2048 } }, "LoadingStore", "x-0 is loading its store: 2 KiB so far"],
  [{ task: { step: "Defragmenting", doneBytes: 0 } }, "Defragmenting", "x-0 is defragmenting"],
  [{ appliedIndex: 3 }, "ApplyingLog", "it is starting; it is 7 entries behind"],
  [{ appliedIndex: 10 }, undefined, "it is starting"],
] as const)("the report %j appears as %s in the status and in the rollout's message", (report, step, message) => {
  const observation = during("Rollout", 3, pod(0, { process: { ...STARTING, ...report } }));
  expect(memberTable(observation).map(({ progress }) => progress?.step)).toEqual([step, undefined, undefined]);
  expect(plan(observation).message).toContain(message);
});

function rowsAfter(elapsedMs: number, doneBytes: number, members?: readonly MemberStatus[]): readonly MemberStatus[] {
  const pods = [pod(0, { process: { ...STARTING, task: { step: "ReceivingSnapshot", doneBytes, totalBytes: 4 } } })];
  return memberTable(observed(1, { nowMs: NOW_MS + elapsedMs, pods, recorded: { clusterId: "c1", members } }), members);
}

test("the status changes every five seconds while the work advances, and not at all while it stalls", () => {
  const first = rowsAfter(0, 1);
  expect(rowsAfter(4999, 2, first)).toEqual(first);
  expect(rowsAfter(60_000, 1, first)).toEqual(first);
  expect(rowsAfter(5000, 2, first)).toMatchObject([
    { progress: { doneBytes: 2, totalBytes: 4 }, message: "x-0 is receiving a snapshot: 2 B of 4 B (50%)" },
  ]);
});

test.each([
  [{ ...STARTING, message: "no leader" }, /not ready since .*: no leader; it is 7 entries behind/],
  [running(0, { healthy: false, errors: ["no leader"] }), /unhealthy since .*\(no leader\); it is 7 entries behind/],
])("the message of a member that is behind keeps the cause in %j", (process, message) => {
  const slow = pod(0, { process: { ...process, appliedIndex: 3 } as Pod["process"], ready: false });
  expect(memberTable(during(undefined, 3, slow))[0]?.message).toMatch(message);
});

const rows = (nowMs: number, raftIndex: number, lastProgressMs: number, members?: readonly MemberStatus[]) => {
  const slow = pod(0, { process: { ...STARTING, appliedIndex: 3 }, lastProgressMs });
  const pods = [slow, pod(1, { process: running(1, { raftIndex }) })];
  return memberTable(observed(2, { nowMs, pods, recorded: { clusterId: "c1", members } }), members);
};

test("a growing lag changes the status only if the member has advanced", () => {
  const first = rows(NOW_MS, 10, NOW_MS);
  expect(rows(NOW_MS + 60_000, 100, NOW_MS, first)[0]?.progress).toEqual(first[0]?.progress);
  expect(rows(NOW_MS + 60_000, 100, NOW_MS + 59_000, first)[0]?.progress?.remainingEntries).toBe(97);
});
