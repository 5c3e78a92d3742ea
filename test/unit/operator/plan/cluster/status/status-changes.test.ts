import { expect, test } from "vitest";
import { backupReadiness } from "../../../../../../operator/plan/backup/backup-readiness.ts";
import { clusterEvents } from "../../../../../../operator/plan/cluster/status/cluster-events.ts";
import { clusterStatus } from "../../../../../../operator/plan/cluster/status/cluster-status.ts";
import { plan } from "../../../../../../operator/plan/plan.ts";
import { findCondition } from "../../../../../../operator/types/condition.ts";
import { etcdCluster } from "../../../../../support/operator/operator-objects.ts";
import { observed, pod, running, unreachable, voter } from "../../observed.ts";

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
  ["a new cluster's first member", { seed: {} }, ["MemberAdded"]],
  ["a member that the last list lacked", { members: [{ name: "x-1", role: "Leader" }] }, ["MemberAdded"]],
  ["a member that was being promoted", { operation: { memberID: "m0", phase: "Promote" } }, ["MemberAdded"]],
  ["a member that returns with the quorum", { seed: {}, voters: 1, members: [{ name: "x-0", id: "m0" }] }, []],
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
