import { describe, expect, test } from "vitest";
import { podFailureReason } from "#/operator/controllers/pod-failure-reason.ts";
import { clusterStatus } from "#/operator/plan/cluster/status/cluster-status.ts";
import { plan } from "#/operator/plan/plan.ts";
import { clusterSummary } from "#/operator/plugin/status/cluster-summary.ts";
import { statusText } from "#/operator/plugin/status/status-text.ts";
import { etcdBackupSchedule, etcdCluster, etcdRestore, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { claim, observed, pod, unreachable } from "../plan/observed.ts";

const NOW_MS = Date.parse("2026-01-02T12:00:00Z");
const ago = (minutes) => new Date(NOW_MS - minutes * 60_000).toISOString().replace(".000", "");
const condition = (type, status, reason, minutes = 0) => {
  return { type, status, reason, message: `the message of ${reason}`, lastTransitionTime: ago(minutes) };
};
const READY = condition("Ready", "True", "ClusterAvailable");
const NO_STANDBY = [
  condition("StandbyInSync", "False", "NoStandby"),
  condition("SwitchoverPossible", "False", "SwitchoverBlocked"),
  condition("FailoverPossible", "False", "FailoverImpeded"),
];
const REFUSAL = {
  key: "ApplyObject Service x",
  reason: "ObjectRefused",
  message: "exceeded quota",
  retryAtMs: Infinity,
};
const PARTNER = { partner: { name: "y", namespace: "other", hosts: ["h"] } };
const FAILED_OVER = { lastFailover: { formerClusterID: "c1" }, partner: { role: "Primary" } };

function summarize({ spec = {}, status = {}, conditions = [], annotations = {}, ...inputs }) {
  const { metadata, ...cluster } = etcdCluster(spec);
  const all = conditions.some(({ type }) => type === "Ready") ? conditions : [READY, ...conditions];
  return clusterSummary({
    cluster: {
      ...cluster,
      metadata: { ...metadata, annotations },
      status: { observedGeneration: metadata.generation, clusterID: "c2", conditions: all, ...status },
    },
    scrapes: { texts: new Map(), failures: [] },
    nowMs: NOW_MS,
    ...inputs,
  });
}
const text = (situation) => statusText(summarize(situation), NOW_MS, (_style, plain) => plain);

const user = (name, reason, minutes?) => ({
  ...etcdUser({}, name),
  status: { conditions: [condition("Ready", "False", reason, minutes)] },
});
const schedule = (status) => ({ schedules: [{ ...etcdBackupSchedule(), status }] });
const restore = (minutes, ...conditions) => {
  const { metadata, ...rest } = etcdRestore({ clusterName: "x", inPlace: true });
  return { ...rest, metadata: { ...metadata, creationTimestamp: ago(minutes) }, status: { conditions } };
};
const failure = (minutes) => restore(minutes, condition("Failed", "True", "NoSpace", minutes));
const changing = (minutes) => [
  condition("Ready", "False", "ScalingUp", minutes),
  condition("Progressing", "True", "ScalingUp"),
];

test.each([
  ["nothing", {}, "Ready"],
  [
    "two primaries, in the site that was replaced",
    {
      spec: PARTNER,
      conditions: [
        condition("Degraded", "True", "PartnerIsPrimary"),
        condition("RecoveryPossible", "False", "PartnerDiverged"),
        ...NO_STANDBY.with(0, condition("StandbyInSync", "False", "TwoPrimaries")),
      ],
    },
    "Critical TwoPrimaries",
  ],
  ...["RestoreBlocked", "RecoveryBlocked"].map((reason) => [
    `${reason} in a site that was replaced`,
    {
      spec: PARTNER,
      conditions: [condition("Progressing", "False", reason), condition("Degraded", "True", "PartnerIsPrimary")],
    },
    "Critical PartnerIsPrimary",
  ]),
  [
    "an old primary without a fence",
    { spec: PARTNER, status: FAILED_OVER, conditions: NO_STANDBY },
    "Degraded OldPrimaryNotFenced",
  ],
  [
    "an old primary with a fence",
    { spec: PARTNER, status: FAILED_OVER, conditions: NO_STANDBY, annotations: { "kvorum.io/fenced": "c1" } },
    "Degraded NoStandby",
  ],
  [
    "an old primary, and the fence of an earlier one",
    { spec: PARTNER, status: FAILED_OVER, annotations: { "kvorum.io/fenced": "c0" } },
    "Degraded OldPrimaryNotFenced",
  ],
  [
    "an old primary that has rejoined",
    { spec: PARTNER, status: { ...FAILED_OVER, partner: { role: "Primary", lastSyncTime: ago(9) } } },
    "Ready",
  ],
  [
    "a standby that joins",
    { status: { clusterID: undefined, partner: { role: "Standby" } }, conditions: [...changing(1), ...NO_STANDBY] },
    "Changing",
  ],
  [
    "two problems with the same words",
    {
      conditions: ["Degraded", "SpaceLow"].map((type, index) => ({
        ...condition(type, "True", ["LearnerStuck", "QuotaAlmostReached"][index]),
        message: "same",
      })),
    },
    "Degraded LearnerStuck QuotaAlmostReached",
  ],
  [
    "a standby that cannot join",
    {
      status: { clusterID: undefined, partner: { role: "Standby" } },
      conditions: [
        condition("Progressing", "False", "StandbyBlocked"),
        condition("StandbyInSync", "False", "PartnerUnreachable"),
      ],
    },
    "Degraded StandbyBlocked",
  ],
  ["a blocked switchover", { conditions: [NO_STANDBY[1]] }, "Warning SwitchoverBlocked"],
  [
    "a failed backup, which its schedule reports too",
    {
      conditions: [condition("BackupReady", "False", "StoreRefused")],
      ...schedule({
        conditions: [condition("Ready", "False", "LastBackupFailed"), condition("Archiving", "False", "StoreRefused")],
      }),
    },
    "Warning StoreRefused",
  ],
  [
    "a rehearsal without a result",
    schedule({ conditions: [condition("Restorable", "Unknown", "Unschedulable")] }),
    "Warning Unschedulable",
  ],
  ["an archiver that starts", schedule({ conditions: [condition("Archiving", "False", "Starting", 1)] }), "Ready"],
  [
    "an archiver that never starts",
    schedule({ conditions: [condition("Archiving", "False", "ArchiverNotRunning", 3)] }),
    "Warning ArchiverNotRunning",
  ],
  ["an archive that lags", schedule({ archive: { lagSeconds: 310 } }), "Warning ArchiveLagging"],
  ["a backup that hangs", schedule({ lastScheduleTime: ago(121), active: [{ name: "b" }] }), "Warning BackupOverdue"],
  ["a failed restore", { restores: [failure(5)] }, "Warning RestoreFailed"],
  [
    "a failed restore, and no data",
    { restores: [failure(2000)], status: { clusterID: undefined } },
    "Critical RestoreFailed",
  ],
  ["a restore that failed two days ago", { restores: [failure(2880)] }, "Ready"],
  ["a failed restore, and a later one", { restores: [failure(5), restore(1)] }, "Ready"],
  [
    "a restore that is held up",
    { restores: [restore(1, condition("Complete", "False", "Unschedulable"))] },
    "Warning RestoreBlocked",
  ],
  [
    "users that are stale, new and stuck",
    { users: [user("a", "Stale"), user("b", "Stale"), user("c", "MakingUser"), user("d", "AuthPending", 6)] },
    "Warning Stale AuthPending",
  ],
  [
    "a policy that cannot work",
    { conditions: [condition("PolicyApplied", "True", "UsersUnidentified")] },
    "Warning UsersUnidentified",
  ],
  ["a new CA after an adoption", { status: { tls: { notice: "a new CA" } } }, "Warning TlsChanged"],
  ["a change in progress", { conditions: changing(9) }, "Changing"],
  ["a change without progress", { conditions: changing(11) }, "Degraded NoProgress"],
  [
    "a long change with progress",
    { conditions: changing(60), status: { members: [{ name: "x-1", progress: { updatedAt: ago(1) } }] } },
    "Changing",
  ],
  [
    "problems of each severity",
    {
      spec: { replicas: 2 },
      status: { tls: { expiresAt: ago(1) } },
      conditions: [condition("Progressing", "False", "RolloutBlocked")],
    },
    "Critical CertificateExpiring RolloutBlocked EvenSize",
  ],
])("the state and the problems of a cluster with %s", (_, situation, expected) => {
  const { state, problems } = summarize(situation);
  expect([state, ...problems.map(({ reason }) => reason)].join(" ")).toBe(expected);
  for (const { command } of problems) expect(command).toMatch(/^kubectl /);
});

test("the headline is the worst problem, and each one has a line that ends in a command for the same context", () => {
  const output = text({
    spec: PARTNER,
    status: FAILED_OVER,
    conditions: [condition("StandbyInSync", "False", "TwoPrimaries")],
    users: [user("app", "Stale")],
    kubectlFlags: ["--context=my west"],
  });
  expect(output).toMatch(/^Status: +Critical \(TwoPrimaries\), and 1 more$/m);
  expect(/Needs attention\n(.*\n.*)\n/.exec(output)[1].split("\n")).toEqual([
    "Critical   TwoPrimaries: the message of TwoPrimaries. Follow docs/runbooks/two-sites.md#twoprimaries. Next: kubectl kvorum failover x -n ns '--context=my west' --partner-context OTHER_CONTEXT",
    expect.stringMatching(/^Warning +Stale: EtcdUser app: .* Next: kubectl describe etcduser app -n ns '--context/),
  ]);
});

test.each([
  ["Primary", "itself", "kubectl get etcdusers"],
  ["Primary", "its partner", "kubectl kvorum copy-users x"],
  ["Standby", "itself", "kubectl kvorum copy-users y"],
  ["Standby", "its partner", "kubectl get etcdusers"],
])("a %s that misses an EtcdUser in %s advises %s", (role, site, command) => {
  const partner = { ...PARTNER.partner, role, ...(site === "itself" && { missingUsers: ["app"] }) };
  const conditions = [condition("UsersMissing", "True", "UsersMissing")];
  const { problems } = summarize({ spec: PARTNER, status: { partner }, conditions });
  expect(problems.map((problem) => problem.command)).toEqual([expect.stringContaining(command)]);
});

test("a message cannot break its line or control the terminal", () => {
  const conditions = [{ ...condition("Degraded", "True", "ObjectRefused"), message: "a\n  b\u001B[2J" }];
  expect(text({ conditions })).toContain("ObjectRefused: a b\\x1b[2J. Follow");
});

function problemLines(observation, change = (recorded) => recorded) {
  const backups = { condition: condition("BackupReady", "False", "NoBackupYet") };
  const status = clusterStatus(observation, plan(observation), etcdCluster(), { backups });
  const summary = summarize({
    status: { ...status, conditions: status.conditions.map(change), observedGeneration: 1 },
    nowMs: observation.nowMs,
  });
  return summary.problems.map(({ reason, message, command }) => `${reason}: ${message} | ${command}`);
}

describe("with the operator's own status,", () => {
  const { nowMs, recorded, members } = observed(3);

  test("a pod that fits on no node is reported at once, in a few words, although it has no member yet", () => {
    const message =
      "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling.";
    const problem = podFailureReason({ status: { conditions: [{ type: "PodScheduled", status: "False", message }] } });
    const pending = unreachable(2, { isUnscheduled: true, problem, sinceMs: nowMs });
    const claims = [claim(0), claim(1), claim(2, { unbound: { phase: "Pending", isWaitingForPod: true } })];
    expect(
      problemLines(observed(3, { members: members.slice(0, 2), pods: [pod(0), pod(1), pending], claims })),
    ).toEqual([
      expect.stringMatching(
        /^PodPending: x-2 cannot be scheduled since \S+ \(Unschedulable: 0\/1 nodes are available: 1 Insufficient cpu\): add a node that fits, or relax spec.resources or spec.scheduling \| kubectl describe pod x-2 -n ns$/,
      ),
    ]);
  });

  test("each failed member has one line with its own reason", () => {
    const onDeadNode = unreachable(3, { node: { name: "n", state: "Unreachable" } });
    expect(problemLines(observed(5, { pods: [pod(0), pod(1), pod(2), onDeadNode, unreachable(4)] }))).toEqual([
      expect.stringMatching(/^NodeUnreachable: x-3 is on the node n.* \| kubectl describe node n/),
      expect.stringMatching(/^MemberUnhealthy: x-4 does not respond.* \| kubectl describe pod x-4/),
    ]);
  });

  test.each([
    ["a failed member", { pods: [pod(0), pod(1), unreachable(2)] }, ["MemberUnhealthy"]],
    [
      "a failed member and a refused change",
      { pods: [pod(0), pod(1), unreachable(2)], refusals: [REFUSAL] },
      ["MemberUnhealthy", "ObjectRefused"],
    ],
    [
      "failed members beside one on a dead node",
      {
        pods: [unreachable(0), unreachable(1, { node: { name: "n", state: "Unreachable" } }), unreachable(2)],
        members: undefined,
      },
      ["QuorumLost", "NodeUnreachable", "MemberUnhealthy", "NodeUnreachable", "MemberUnhealthy"],
    ],
  ])("the problems of %s do not depend on the conditions' wording", (_, fields, reasons) => {
    const observation = observed(3, fields);
    const lines = problemLines(observation);
    const reworded = problemLines(observation, (recordedCondition) => ({ ...recordedCondition, message: "reworded" }));
    for (const found of [lines, reworded]) expect(found.map((line) => line.split(":")[0])).toEqual(reasons);
    expect(lines.filter((line) => line.includes("x-2 does not respond"))).toHaveLength(1);
  });

  test.each([
    [5000, []],
    [600_000, [expect.stringContaining("x-2 does not respond")]],
  ])("a member that a rollout restarted %i ms ago has the lines %j", (ageMs, expected) => {
    const operation = { type: "Rollout", phase: "DeletePod", target: "x-2", startedMs: nowMs - ageMs, attempt: 1 };
    const pods = [pod(0), pod(1), unreachable(2, { sinceMs: nowMs - ageMs })];
    const lines = problemLines(observed(3, { pods, recorded: { ...recorded, operation } }));
    expect(lines.filter((line) => line.includes("x-2"))).toEqual(expected);
    expect(lines.length === 0).toBe(expected.length === 0);
  });
});
