import { expect, test } from "vitest";
import type { Decision } from "#/operator/plan/cluster/decision.ts";
import { memberTable } from "#/operator/plan/cluster/status/member-table.ts";
import type { Pod } from "#/operator/plan/cluster/observation.ts";
import { quorumLostAt, recoveryPossible, withSurvivors } from "#/operator/plan/cluster/lifecycle/recovery-possible.ts";
import {
  NOW_MS,
  claim,
  observed,
  pod,
  running,
  unreachable,
  waiting,
  replacing,
} from "#/test/unit/operator/plan/observed.ts";
import { cutOff, failingOver, LOST_AT, OTHER_PRIMARY, partner, partnerPod, SITE } from "../partner/sites.ts";

const QUORUM_LOST: Decision = { step: { kind: "Wait", retryMs: 1000 }, reason: "QuorumLost", message: "no quorum" };

const survivor = (ordinal: number, raftTerm: number, raftIndex: number): Pod =>
  pod(ordinal, { process: running(ordinal, { healthy: false, raftTerm, raftIndex, revision: raftIndex - 10 }) });

test("lists the survivor with the highest revision first, and suggests the spec.recovery to set", () => {
  const pods = [waiting(0, "Empty"), survivor(1, 4, 60), survivor(2, 3, 80), unreachable(3), unreachable(4)];
  const { status, message } = recoveryPossible(observed(5, { members: undefined, pods }), QUORUM_LOST);
  expect(status).toBe("True");
  expect(message.split(". ")).toEqual([
    "x-2 has revision 70, term 3, last contact 2026-01-02T03:04:05Z; later revisions would be lost (their number is unknown)",
    "x-1 has revision 50, term 4, last contact 2026-01-02T03:04:05Z; later revisions would be lost (at least 20)",
    'If the other members cannot return, set spec.recovery: {quorumLostAt: "2026-01-02T03:04:05Z", storeRef: {name: STORE}}',
  ]);
});

const withLog = (ordinal: number, raftIndex: number, lastEntry: { index: number; term: number }): Pod =>
  pod(ordinal, { process: running(ordinal, { healthy: false, raftIndex, revision: raftIndex, lastEntry }) });

test.each([
  ["a longer log, although it knows of fewer commits", withLog(2, 58, { index: 62, term: 2 }), "x-2"],
  ["a last entry of a later term, although its log is shorter", withLog(2, 58, { index: 59, term: 3 }), "x-2"],
  ["a longer log of an earlier term", withLog(2, 58, { index: 90, term: 1 }), "x-1"],
  ["more commits, and does not report its log", survivor(2, 2, 61), "x-2"],
])("ranks survivors as an election would, given one that has %s", (_, other, best) => {
  const pods = [unreachable(0), withLog(1, 60, { index: 60, term: 2 }), other, unreachable(3), unreachable(4)];
  const { message } = recoveryPossible(observed(5, { members: undefined, pods }), QUORUM_LOST);
  expect(message).toMatch(new RegExp(`^${best} has revision`));
});

test("does not count the revisions that a survivor's log may hold as lost", () => {
  const pods = [withLog(0, 60, { index: 60, term: 2 }), withLog(1, 55, { index: 58, term: 2 })];
  expect(recoveryPossible(observed(5, { members: undefined, pods }), QUORUM_LOST).message).toMatch(
    /x-1 has revision 55 and 3 later log entries, term \d+, [^;]+; later revisions would be lost \(at least 2\)/,
  );
});

test("reports the missing revisions of a member that was partitioned long before the others were lost", () => {
  const upToDatePods = [0, 1].map((ordinal) => pod(ordinal, { process: running(ordinal, { revision: 500 }) }));
  const duringPartition = observed(3, { nowMs: NOW_MS - 3_600_000, pods: [...upToDatePods, survivor(2, 2, 17)] });
  const lost = observed(3, { members: undefined, pods: [survivor(2, 2, 17)] });
  const members = memberTable(lost, memberTable(duringPartition, memberTable(observed(3))));
  expect(recoveryPossible({ ...lost, recorded: { ...lost.recorded, members } }, QUORUM_LOST).message).toContain(
    "x-2 has revision 7, term 2, last contact 2026-01-02T02:04:05Z; later revisions would be lost (at least 493)",
  );
});

test("a serving member proves a quorum, even if the operator cannot reach any other member", () => {
  const pods = [unreachable(0), unreachable(1), pod(2)];
  expect(recoveryPossible(observed(3, { pods }), QUORUM_LOST)).toMatchObject({
    status: "False",
    reason: "QuorumHealthy",
  });
});

test("offers no recovery if a majority is running, and does not count terminating pods as survivors", () => {
  const all = [survivor(0, 2, 9), survivor(1, 2, 9), survivor(2, 2, 9)];
  expect(recoveryPossible(observed(3, { members: undefined, pods: all }), QUORUM_LOST)).toMatchObject({
    status: "False",
    reason: "QuorumLost",
  });
  const stopping = all.map((survivorPod) => ({ ...survivorPod, terminating: true }));
  expect(recoveryPossible(observed(3, { members: undefined, pods: stopping }), QUORUM_LOST)).toMatchObject({
    reason: "NoSurvivor",
  });
});

test("suggests restoring a backup only if no volume can still hold data", () => {
  const pods = [waiting(0, "Empty"), waiting(1, "Lost"), pod(2, { process: { kind: "Starting", memberId: "m2" } })];
  const { reason, message } = recoveryPossible(observed(3, { members: undefined, pods }), QUORUM_LOST);
  expect([reason, message]).toEqual([
    "NoSurvivor",
    expect.stringMatching(/The data may still exist: x-2 is not ready/),
  ]);
  const podless = recoveryPossible(observed(3, { members: undefined, pods: pods.slice(0, 2) }), QUORUM_LOST);
  expect(podless.message).toContain("The data may still exist: x-2 has no pod");
  const empty = recoveryPossible(observed(2, { members: undefined, pods: pods.slice(0, 2) }), QUORUM_LOST);
  expect(empty.message).toBe("no volume holds member data: restore a backup in place");
});

test("does not count a learner as a survivor, and offers no recovery for a healthy cluster", () => {
  const learner = pod(1, { process: running(1, { healthy: false, isLearner: true }) });
  const pods = [unreachable(0), learner, unreachable(2)];
  expect(recoveryPossible(observed(3, { members: undefined, pods }), QUORUM_LOST)).toMatchObject({
    status: "False",
    reason: "NoSurvivor",
  });
  expect(recoveryPossible(observed(3), { ...QUORUM_LOST, reason: "AsWanted" })).toMatchObject({ status: "False" });
});

test.each([
  [7, undefined],
  [8, "The partner y has revision 8, so recover or fail over there instead"],
])("points to the partner only if it has more data than revision 7: it has %i", (newest, sentence) => {
  const site = { ...SITE, role: "Standby" };
  const standby = [3, newest].map((revision, ordinal) => partnerPod(ordinal, { healthy: false, site, revision }));
  const pods = [survivor(0, 2, 17), waiting(1, "Empty"), waiting(2, "Empty")];
  const lost = observed(3, { members: undefined, pods, partner: partner("Primary", standby) });
  const sentences = recoveryPossible(lost, QUORUM_LOST).message.split(". ");
  expect(sentences.find((text) => text.includes("partner"))).toBe(sentence);
});

const messageWith = (...others) => recoveryPossible(failingOver([cutOff(0), ...others]), QUORUM_LOST).message;

test("names the silent members of a standby before a failover", () => {
  expect(messageWith(unreachable(1), unreachable(2))).toContain(". x-1, x-2 may have later writes");
  expect(messageWith(cutOff(1), waiting(2, "Empty"))).not.toContain("may have later writes");
});

test("offers a kept copy of earlier data in the members' rows once no member has data", () => {
  const former = { clusterUid: "u", clusterId: "c0" };
  const lost = observed(2, {
    members: undefined,
    pods: [waiting(0, "Empty"), pod(1, { process: { kind: "Waiting", volume: "Foreign", former } })],
    claims: [claim(0), claim(1, { isKept: true })],
    recorded: { clusterId: "c1", quorumLostAt: LOST_AT },
  });
  expect(withSurvivors([{ name: "x-0" }, { name: "x-1" }], lost, QUORUM_LOST)).toEqual([
    { name: "x-0" },
    { name: "x-1", survivor: { rank: 1, message: expect.stringContaining("x-1 has a kept copy of earlier data") } },
  ]);
});

test("a partner that serves as the primary is reported as an obstacle only to a site that it holds up", () => {
  const site = observed(1, { recorded: {}, members: undefined, pods: [], partner: partner("Primary", OTHER_PRIMARY) });
  expect(recoveryPossible(site, { ...QUORUM_LOST, reason: "PartnerIsPrimary" })).toMatchObject({
    status: "False",
    reason: "PartnerIsPrimary",
    message: expect.stringContaining("y-0 serves clients as the primary"),
  });
  expect(recoveryPossible(site, { ...QUORUM_LOST, reason: "Paused" }).reason).not.toBe("PartnerIsPrimary");
});

const STOPPED = { statefulSet: { replicas: 0, templateObserved: true } };
const DELETED = { deletion: { policy: "Retain", startedMs: NOW_MS, volumeBackups: [] } };

test.each([
  ["have failed", {}, true],
  ["were stopped for a deletion", { ...STOPPED, cluster: DELETED }, false],
  ["are about to hibernate", { cluster: { desired: 0 } }, false],
  ["are about to resume", STOPPED, false],
  ["are resuming", { recorded: { clusterId: "c1", operation: { type: "Resume", startedMs: NOW_MS } } }, false],
])("an outage begins only if the members are expected to serve: they %s", (_, overrides, isOutage) => {
  const observation = observed(3, { members: undefined, pods: [], ...overrides });
  expect(quorumLostAt(observation) !== undefined).toBe(isOutage);
});

test.each([
  ["is canceled if the partner serves as the primary", OTHER_PRIMARY, false, undefined],
  ["continues beside such a partner once its member has started", OTHER_PRIMARY, true, LOST_AT],
  ["continues while the partner is out of sight", [], false, LOST_AT],
])("a recovery in progress %s", (_, partnerPods, started, lostAt) => {
  const observation = observed(1, {
    members: undefined,
    pods: [],
    partner: partner("Primary", partnerPods),
    recorded: { clusterId: "c1", quorumLostAt: LOST_AT },
    seeding: { permit: { started } },
    recovery: { member: "x-0", isCurrent: true, snapshots: [] },
    ...replacing({ cause: "Recovery" }),
  });
  expect(quorumLostAt(observation, QUORUM_LOST)).toBe(lostAt);
});

const SILENT = { unresponsiveSinceMs: NOW_MS - 60_000 };
const BEHIND = survivor(0, 2, 17);

test.each([
  ["may complete the quorum", [BEHIND, unreachable(1, SILENT)], "MembersUnreachable"],
  ["may have the only data", [waiting(0, "Empty"), unreachable(1, SILENT)], "MembersUnreachable"],
  ["has crashed", [BEHIND, unreachable(1, { ...SILENT, problem: "CrashLoopBackOff" })], "SurvivorFound"],
  [
    "was on a deleted node",
    [BEHIND, unreachable(1, { ...SILENT, node: { name: "n", state: "Gone" } })],
    "SurvivorFound",
  ],
  ["is being deleted", [BEHIND, unreachable(1, { ...SILENT, terminating: true })], "SurvivorFound"],
  ["is not needed for a majority", [BEHIND, unreachable(1, SILENT), survivor(2, 2, 17)], "QuorumLost"],
])("the advice on a recovery depends on whether a silent member matters: it %s", (_, pods, reason) => {
  expect(recoveryPossible(observed(3, { members: undefined, pods }), QUORUM_LOST).reason).toBe(reason);
});

test("a pod that responds with an empty volume withholds no recovery, even if its node is unreachable", () => {
  const pods = [BEHIND, { ...waiting(1, "Empty"), node: { name: "n", state: "Unreachable" } }];
  expect(recoveryPossible(observed(3, { members: undefined, pods }), QUORUM_LOST).reason).toBe("SurvivorFound");
});

test("marks no member as a survivor while a running majority needs no recovery", () => {
  const rows = [{ name: "x-0" }, { name: "x-1" }];
  const lost = observed(3, { members: undefined, pods: [BEHIND, survivor(1, 2, 17)] });
  expect(withSurvivors(rows, lost, QUORUM_LOST)).toEqual(rows);
});

test("of two survivors with the same commits, ranks the one with the later term first", () => {
  const lost = observed(5, { members: undefined, pods: [BEHIND, survivor(1, 3, 17)] });
  expect(recoveryPossible(lost, QUORUM_LOST).message).toMatch(/^x-1 has revision/);
});
