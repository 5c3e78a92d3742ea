import { expect, test } from "vitest";
import { quorumLostAt } from "#/operator/plan/cluster/lifecycle/recovery-possible.ts";
import { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import { plan } from "#/operator/plan/plan.ts";
import { NOW_MS, observed, pod, running, unreachable, waiting, restoreRequested } from "../observed.ts";

const cutOff = (ordinal, overrides = {}) => unreachable(ordinal, { ready: true, ...overrides });
const leaderless = (ordinal, ready) =>
  pod(ordinal, { ready, process: running(ordinal, { healthy: false, isLeader: false }) });
const clientPortBlocked = (ordinal) => pod(ordinal, { ready: true, process: { kind: "Starting" } });
const onSilentNode = (ordinal) => unreachable(ordinal, { node: { name: "n", state: "Unreachable" } });
const stillRunning = (ordinal) => unreachable(ordinal, { unresponsiveSinceMs: NOW_MS });
const withoutList = (pods, overrides = {}) => observed(pods.length, { members: undefined, pods, ...overrides });

const UNREACHABLE = "MembersUnreachable: Unknown MembersUnreachable, False MembersUnreachable";

test.each([
  [
    "the leader stops, and one follower was checked during the election",
    observed(3, { pods: [pod(0, { terminating: true, ready: false }), pod(1), leaderless(2, true)] }),
    "NoLeader: True QuorumHealthy, False QuorumHealthy",
  ],
  [
    "both followers are electing",
    withoutList([unreachable(0), leaderless(1, true), leaderless(2, true)]),
    "NoLeader: Unknown NoLeader, False QuorumHealthy",
  ],
  [
    "the election has outlasted a readiness probe",
    withoutList([unreachable(0), leaderless(1, true), leaderless(2, false)]),
    "QuorumLost: False QuorumLost, False QuorumLost",
  ],
  ["the only member is cut off", withoutList([cutOff(0)]), UNREACHABLE],
  ["the operator is on the minority's side", withoutList([leaderless(0, false), cutOff(1), cutOff(2)]), UNREACHABLE],
  ["only the client port is blocked", withoutList([0, 1, 2].map(clientPortBlocked)), UNREACHABLE],
  ["two are cut off, and one has crashed", withoutList([cutOff(0), cutOff(1), unreachable(2)]), UNREACHABLE],
  [
    "a learner's pod does not count against the voters",
    withoutList([cutOff(0), cutOff(1), unreachable(2), unreachable(3)], { recorded: { clusterId: "c1", voters: 3 } }),
    UNREACHABLE,
  ],
  [
    "one has just crashed, and two have lost their disks",
    withoutList([cutOff(0, { problem: "Error" }), waiting(1, "Empty"), waiting(2, "Empty")]),
    "QuorumLost: False QuorumLost, False NoSurvivor",
  ],
  [
    "two nodes are silent, and their members confirm a read",
    observed(3, { pods: [pod(0), onSilentNode(1), onSilentNode(2)] }),
    "MembersUnreachable: True QuorumHealthy, False QuorumHealthy",
  ],
  [
    "two nodes are silent, and their members may form a quorum",
    withoutList([leaderless(0, false), onSilentNode(1), onSilentNode(2)]),
    "QuorumLost: False QuorumLost, Unknown NodeUnreachable",
  ],
  [
    "the members run, and reach neither each other nor the operator",
    withoutList([0, 1, 2].map(stillRunning)),
    "QuorumLost: False QuorumLost, Unknown MembersUnreachable",
  ],
  [
    "a silent member cannot complete the quorum",
    withoutList([leaderless(0, false), stillRunning(1), ...[2, 3, 4].map((ordinal) => waiting(ordinal, "Empty"))]),
    "QuorumLost: False QuorumLost, True SurvivorFound",
  ],
])("%s", (_name, observation, expected) => {
  const decision = plan(observation);
  const states = clusterConditions(observation, decision)
    .filter(({ type }) => type === "QuorumHealthy" || type === "RecoveryPossible")
    .map(({ status, reason }) => `${status} ${reason}`);
  expect(`${decision.reason}: ${states.join(", ")}`).toBe(expected);
  expect(decision.step.kind).toBe("Wait");
  expect(quorumLostAt(observation, decision) !== undefined).toBe(decision.reason === "QuorumLost");
});

test("a requested recovery does not begin while the silent members are ready", () => {
  const recovery = { member: "x-0", isCurrent: true, snapshots: [] };
  const begin = (other) => plan(withoutList([leaderless(0, false), other(1), other(2)], { recovery })).step.kind;
  expect([begin(cutOff), begin(unreachable)]).toEqual(["Wait", "BackUpSurvivor"]);
});

test("an operator that is cut off stops no pod for an in-place restore", () => {
  const pods = [0, 1, 2].map((ordinal) => cutOff(ordinal));
  expect(plan(withoutList(pods, restoreRequested()))).toMatchObject({
    reason: "RestoreBlocked",
    message: expect.stringContaining("the operator cannot reach x-0"),
  });
});
