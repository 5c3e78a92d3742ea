import { expect, test } from "vitest";
import { backupReadiness } from "#/operator/plan/backup/backup-readiness.ts";
import { clusterEvents } from "#/operator/plan/cluster/status/cluster-events.ts";
import { clusterStatus } from "#/operator/plan/cluster/status/cluster-status.ts";
import { plan } from "#/operator/plan/plan.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { replacing, observed, pod, running, unreachable, voter } from "#/test/unit/operator/plan/observed.ts";

const CLUSTER = etcdCluster();
const OPTIONS = { shouldRefreshStats: true, backups: backupReadiness({ clusterUid: "u", backups: [], schedules: [] }) };
const statusOf = (observation, status?) =>
  clusterStatus(observation, plan(observation), { ...CLUSTER, status }, OPTIONS);
const eventsOf = (previous, status, reason = "AsWanted") =>
  clusterEvents(observed(1), { step: { kind: "None" }, reason }, { ...CLUSTER, status: previous }, status).map(
    (event) => event.reason,
  );

const damaged = (ordinal, healthy = true) =>
  pod(ordinal, { process: running(ordinal, { healthy, damage: [{ file: "f", reason: "r" }] }) });

test.each([
  ["a new cluster's first member", { lineage: {} }, ["MemberAdded"]],
  ["a member that the last list lacked", { members: [{ name: "x-1", role: "Leader" }] }, ["MemberAdded"]],
  ["a member that was being promoted", { operation: { memberID: "m0", phase: "Promote" } }, ["MemberAdded"]],
  ["a member that returns with the quorum", { lineage: {}, voters: 1, members: [{ name: "x-0", id: "m0" }] }, []],
  ["a member that returns while another is promoted", { operation: { memberID: "m1", phase: "Promote" } }, []],
  ["a member that returns from a restart", { operation: { memberID: "m0", phase: "DeletePod" } }, []],
])("a voter without an earlier role is announced only if it is new: %s", (_, previous, events) => {
  expect(eventsOf(previous, { members: [{ name: "x-0", id: "m0", role: "Follower" }] })).toEqual(events);
});

const stuckIn = (...types) => ({
  conditions: ["Progressing", "Degraded"].map((type) => ({
    type,
    reason: types.includes(type) ? "LearnerStuck" : "ObjectRefused",
  })),
});

test.each([
  [[], ["Progressing"], ["LearnerStuck"]],
  [[], ["Degraded"], ["LearnerStuck"]],
  [["Progressing"], ["Progressing", "Degraded"], []],
  [["Degraded"], ["Degraded"], []],
  [[], [], []],
])("a problem causes one event when a condition first shows it: from %j to %j", (before, after, events) => {
  expect(eventsOf(stuckIn(...before), stuckIn(...after), "LearnerStuck")).toEqual(events);
});

test("the condition DataDamaged lasts only as long as the damage, and other tools' conditions stay", () => {
  const since = "2026-01-01T00:00:00Z";
  const conditions = ["DataDamaged", "Audited"].map((type) => ({ type, status: "True", lastTransitionTime: since }));
  const lasting = statusOf(observed(1, { pods: [damaged(0)] }), { conditions }).conditions;
  expect(findCondition(lasting, "DataDamaged").lastTransitionTime).toBe(since);
  const repaired = statusOf(observed(1), { conditions }).conditions;
  expect([findCondition(repaired, "DataDamaged"), findCondition(repaired, "Audited")]).toEqual([
    undefined,
    conditions[1],
  ]);
});

test.each([
  ["a damaged member that serves", [pod(1), damaged(2)], "DataDamaged", /^x-2 has damaged data; /],
  ["two of them", [damaged(1), damaged(2)], "DataDamaged", /^x-1, x-2 have damaged data; /],
  ["a damaged member that has failed", [pod(1), damaged(2, false)], "DataDamaged", /^x-2 has damaged data; /],
  ["a failure beside the damage", [unreachable(1), damaged(2)], "MemberUnhealthy", /^x-2 has damaged data; /],
])("Ready names damage first, and Degraded does not let it hide a failure: %s", (_, others, reason, ready) => {
  const { conditions } = statusOf(observed(3, { pods: [pod(0), ...others] }));
  expect(findCondition(conditions, "Degraded")).toMatchObject({ status: "True", reason });
  expect(findCondition(conditions, "Ready").message).toMatch(ready);
});

test("damage does not hide the failure of a member that is not a pod", () => {
  const members = [
    voter(0),
    voter(1),
    { id: "e", name: "etcd-0", isLearner: false, source: { kind: "Silent", message: "is silent" } },
  ];
  const { conditions } = statusOf(
    observed(2, { members, pods: [pod(0), damaged(1)], takeOver: { goal: "Hold", hasBegun: true } }),
  );
  expect(findCondition(conditions, "Degraded").message).toContain("etcd-0 is silent");
});

test.each([
  [0, 0],
  [99, 99],
  [101, 110],
  [1_200_000, 1_200_000],
  [1_200_001, 1_300_000],
  [undefined, undefined],
])(
  "free space of %s bytes is rounded up to two digits, so that an idle cluster's status is stable",
  (volumeFreeBytes, shown) => {
    const pods = [pod(0, { process: running(0, { space: { volumeFreeBytes } }) })];
    expect(statusOf(observed(1, { pods })).members[0].volumeFreeBytes).toBe(shown);
  },
);

const having = (type, status, reason?, fields = {}) => ({ conditions: [{ type, status, reason }], ...fields });
const rowWith = (fields) => ({ members: [{ name: "x-0", ...fields }] });
const [QUORUM, NO_QUORUM] = [having("QuorumHealthy", "True"), having("QuorumHealthy", "False", "QuorumLost")];
const IMPAIRED = rowWith({ impairment: "WalStalled" });
const damageSince = (since) => rowWith({ damage: { since, findings: [{ file: "f", reason: "r" }] } });

test.each([
  ["MajorityColocated", {}, having("MajorityColocated", "True", "SameNode")],
  ["NodeUnreachable", having("Degraded", "True", "MemberUnhealthy"), having("Degraded", "True", "NodeUnreachable")],
  ["NodeGone", having("Degraded", "True", "NodeUnreachable"), having("Degraded", "True", "NodeGone")],
  ["DataDamaged", {}, damageSince("1")],
  ["DataDamaged", damageSince("1"), damageSince("2")],
  ["MemberImpaired", QUORUM, { ...QUORUM, ...IMPAIRED }],
  ["TlsChanged", { tls: { authorityChange: "Announcing" } }, { tls: { authorityChange: "Introducing" } }],
  ["TlsChanged", { tls: { notice: "a" } }, { tls: { notice: "b" } }],
  ["QuorumLost", QUORUM, NO_QUORUM],
  ["QuorumLost", having("QuorumHealthy", "False", "RolloutInProgress"), NO_QUORUM],
  ["QuorumRestored", NO_QUORUM, QUORUM],
  ["ClusterAvailable", {}, having("Available", "True")],
  ["Unpaused", having("Paused", "True"), having("Paused", "False")],
  ["MemberRemoved", rowWith({ id: "m0", role: "Follower" }), {}],
  ["MemberRemoved", { ...rowWith({ id: "m0" }), operation: { phase: "RemoveMember", target: "x-0" } }, rowWith({})],
  ["MemberAdded", rowWith({ id: "m0", role: "Learner" }), rowWith({ id: "m0", role: "Follower" })],
  ["MemberAdded", rowWith({ id: "m0", role: "Learner" }), rowWith({ id: "m1", role: "Follower" })],
  ["MemberReplaced", rowWith({ id: "m0", role: "Follower" }), rowWith({ id: "m1", role: "Follower" })],
  ["RolloutCompleted", { operation: { type: "Rollout" } }, {}],
])("%s is announced once (%#)", (event, before, after) => {
  expect([eventsOf(before, after), eventsOf(after, after)]).toEqual([[event], []]);
});

test.each([
  ["an impairment without a quorum", NO_QUORUM, { ...NO_QUORUM, ...IMPAIRED }],
  ["a notice that has ended", { tls: { notice: "a" } }, { tls: {} }],
  ["the first quorum", having("QuorumHealthy", "False", "NotFounded"), QUORUM],
  ["a quorum in an unknown state", QUORUM, having("QuorumHealthy", "Unknown", "MembersUnreachable")],
  ["a planned stop", QUORUM, having("QuorumHealthy", "False", "Hibernating")],
  ["a standby without its primary", QUORUM, having("QuorumHealthy", "False", "PartnerUnreachable")],
  ["a standby that has diverged", QUORUM, having("QuorumHealthy", "False", "PartnerDiverged")],
  ["a condition that is false from the start", {}, having("Paused", "False")],
  ["a resumption", having("Available", "False", "Resuming"), having("Available", "False", "Starting")],
  ["an ID that only a volume had", { ...rowWith({ id: "m0" }), operation: { phase: "Wait", target: "x-0" } }, {}],
  ["such an ID during another removal", { ...rowWith({ id: "m0" }), operation: { phase: "RemoveMember" } }, {}],
  [
    "a successor that is still a learner",
    rowWith({ id: "m0", role: "Leader" }),
    rowWith({ id: "m1", role: "Learner" }),
  ],
])("%s causes no event", (_, before, after) => {
  expect(eventsOf(before, after)).toEqual([]);
});

const versioned = (ordinal, version, etcdVersion, storageVersion?) =>
  pod(ordinal, { process: running(ordinal, { version, etcdVersion, storageVersion }) });
const TAKING_OVER = { takeOver: { goal: "Hold", hasBegun: true }, members: [{ id: "e", name: "e", isLearner: false }] };
const [RENEWAL, EXPIRY] = ["2027-01-01T00:00:00Z", "2028-01-01T00:00:00Z"];

test.each([
  [
    "the oldest releases, and the newest storage version",
    {
      pods: [
        versioned(0, "0.10.0", "3.7.0", "3.7.0"),
        versioned(1, "0.9.1", "3.6.16", "3.6.0"),
        versioned(2, "", "3.6.9"),
      ],
    },
    {},
    { version: "0.9.1", etcdVersion: "3.6.9", storageVersion: "3.7.0" },
  ],
  [
    "the last versions while no member runs",
    { pods: [] },
    { version: "1", etcdVersion: "2", storageVersion: "3" },
    { version: "1", etcdVersion: "2", storageVersion: "3" },
  ],
  ["no leader once the quorum is lost", { members: undefined }, { leader: "x-0" }, { leader: "" }],
  ["no leader before there was one", { members: undefined }, {}, { leader: undefined }],
  ["a running member's revision as the highest", {}, { highestRevision: 6 }, { highestRevision: 7 }],
  ["the revision of a member that is gone", {}, { members: [{ name: "x-9", revision: 8 }] }, { highestRevision: 8 }],
  ["no revision before a member has run", { pods: [] }, {}, { highestRevision: undefined }],
  ["no old copy once its claim is gone", {}, { oldCopyUID: "c9" }, { oldCopyUID: undefined }],
  ["the old copy during a failover", replacing(), { oldCopyUID: "c9" }, { oldCopyUID: "c9" }],
  [
    "the old copy while it exists",
    { members: [voter(0)], recorded: { clusterId: "c1", oldCopyUid: "c1" } },
    { oldCopyUID: "c1" },
    { oldCopyUID: "c1" },
  ],
  [
    "the last authentication while it is unknown",
    { cluster: { auth: {} } },
    { auth: { enabled: true } },
    { auth: { enabled: true } },
  ],
  [
    "the observed authentication",
    { cluster: { auth: { isEnabled: false, isFromStandby: true } } },
    { auth: { enabled: true } },
    { auth: { enabled: false }, authFromStandby: true },
  ],
  [
    "no authentication if it is not observed",
    {},
    { auth: { enabled: true }, authFromStandby: true },
    { auth: undefined, authFromStandby: undefined },
  ],
  [
    "the phase of a takeover",
    TAKING_OVER,
    { takeOver: { clusterID: "c1" } },
    { takeOver: { clusterID: "c1", phase: "Joining" } },
  ],
  ["no takeover that has not been recorded", TAKING_OVER, {}, { takeOver: undefined }],
  [
    "the state of TLS",
    {
      cluster: {
        tls: {
          mode: "Required",
          renewalMs: Date.parse(RENEWAL),
          expiryMs: Date.parse(EXPIRY),
          authorityChange: "Trusting",
          notice: "n",
        },
      },
    },
    {},
    { tls: { mode: "Required", renewalAt: RENEWAL, expiresAt: EXPIRY, authorityChange: "Trusting", notice: "n" } },
  ],
])("the status shows %s", (_, overrides, previous, fields) => {
  const status = statusOf(observed(3, overrides), previous);
  expect(Object.fromEntries(Object.keys(fields).map((name) => [name, status[name]]))).toEqual(fields);
});

test.each([
  [undefined, "ScaleUp", ["ScalingUp"]],
  ["ScaleUp", "Rollout", ["RolloutStarted"]],
  ["Rollout", "Rollout", []],
  [undefined, "Resume", []],
])("the start of an operation causes at most one event: from %s to %s", (before, type, reasons) => {
  const decision = { step: { kind: "Wait" }, reason: "WaitingForPod", message: "the step", operation: { type } };
  const status = { operation: before && { type: before } };
  expect(clusterEvents(observed(1), decision, { ...CLUSTER, status }, { operation: { type } })).toMatchObject(
    reasons.map((reason) => ({ reason, note: "the step" })),
  );
});

test.each([
  ["all pods are current and healthy", { reason: "AsWanted" }, true, true],
  ["a member is unhealthy", { reason: "MemberUnhealthy" }, true, false],
  ["a pod is outdated", { reason: "AsWanted" }, false, false],
  ["the operation continues", { reason: "AsWanted", operation: { type: "Rollout" } }, true, false],
])("a rollout is announced as completed only once it has succeeded: %s", (_, fields, upToDate, expected) => {
  const observation = observed(2, { pods: [pod(0), pod(1, { upToDate })] });
  const cluster = { ...CLUSTER, status: { operation: { type: "Rollout" } } };
  const events = clusterEvents(observation, { step: { kind: "None" }, ...fields }, cluster, {});
  expect(events.some(({ reason }) => reason === "RolloutCompleted")).toBe(expected);
});

const row = (role) => ({ members: [{ name: "x-0", id: "m0", role }] });

test.each([
  ["x-0", "MemberReplaced"],
  ["x-1", "MemberAdded"],
])("the promotion of x-0 during the replacement of %s is announced as %s", (target, event) => {
  expect(eventsOf({ ...row("Learner"), operation: { type: "Replace", target } }, row("Follower"))).toEqual([event]);
});
