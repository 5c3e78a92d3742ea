import { describe, expect, test } from "vitest";
import { backupReadiness } from "#/operator/plan/backup/backup-readiness.ts";
import { clusterEvents } from "#/operator/plan/cluster/status/cluster-events.ts";
import { clusterStatus } from "#/operator/plan/cluster/status/cluster-status.ts";
import type { Decision } from "#/operator/plan/cluster/decision.ts";
import type { Member, Observation, Pod, Process } from "#/operator/plan/cluster/observation.ts";
import { findCondition } from "#/operator/types/condition.ts";
import type { EtcdClusterStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const NOW_MS = Date.parse("2026-01-02T03:04:05Z");
const CLUSTER_ID = "cafe";

function running(ordinal: number, overrides: Partial<Extract<Process, { kind: "Running" }>> = {}): Process {
  return {
    kind: "Running",
    memberId: `a${String(ordinal)}`,
    clusterId: CLUSTER_ID,
    isLearner: false,
    isLeader: ordinal === 0,
    healthy: true,
    version: "0.1.0",
    etcdVersion: "3.6.16",
    dbSize: 4096,
    dbSizeInUse: 2048,
    raftTerm: 2,
    revision: 7,
    raftIndex: 17,
    errors: [],
    ...overrides,
  };
}

function loginRequired(ordinal: number): Process {
  return { kind: "LoginRequired", memberId: `a${String(ordinal)}`, clusterId: CLUSTER_ID, healthy: true };
}

function pod(ordinal: number, process: Process = running(ordinal)): Pod {
  const name = `example-${String(ordinal)}`;
  const isReady = process.kind === "Running" && process.healthy;
  return {
    ordinal,
    name,
    uid: `u${String(ordinal)}`,
    terminating: false,
    ready: isReady,
    upToDate: true,
    sinceMs: NOW_MS - 60_000,
    process,
  };
}

function voter(ordinal: number): Member {
  return { id: `a${String(ordinal)}`, ordinal, name: `example-${String(ordinal)}`, isLearner: false };
}

function observed(overrides: Partial<Observation> = {}): Observation {
  const cluster: Observation["cluster"] = overrides.cluster ?? {
    name: "example",
    uid: "uid",
    generation: 4,
    desired: 3,
    paused: false,
    hasFinalizer: true,
    tls: { mode: "Disabled" },
  };
  return {
    nowMs: NOW_MS,
    cluster,
    recorded: { clusterId: CLUSTER_ID },
    statefulSet: { replicas: 3, templateObserved: true },
    pods: [pod(0), pod(1), pod(2)],
    claims: [],
    members: [voter(0), voter(1), voter(2)],
    objects: [],
    refusals: [],
    ...overrides,
  };
}

const NO_BACKUPS = backupReadiness({ clusterUid: "uid", backups: [], schedules: [], lastBackup: undefined });
const IDLE: Decision = { step: { kind: "None" }, reason: "AsWanted", message: "3 members, all healthy" };

function statusOf(observation: Observation, decision = IDLE, previousStatus?: EtcdClusterStatus): EtcdClusterStatus {
  const cluster = { ...etcdCluster({}, "example"), ...(previousStatus && { status: previousStatus }) };
  return clusterStatus(observation, decision, cluster, { shouldRefreshStats: true, backups: NO_BACKUPS });
}

function conditionSummary(status: EtcdClusterStatus): Readonly<Record<string, string>> {
  return Object.fromEntries(
    (status.conditions ?? []).map(({ type, status: value, reason }) => [type, `${value} ${reason}`]),
  );
}

describe("the status of a cluster", () => {
  test("a cluster in its desired state is reported as healthy, with its leader and its client endpoint", () => {
    const status = statusOf(observed());
    expect(conditionSummary(status)).toEqual({
      Ready: "True ClusterAvailable",
      Available: "True ClusterAvailable",
      Progressing: "False AsWanted",
      Degraded: "False AllMembersHealthy",
      QuorumHealthy: "True QuorumHealthy",
      RecoveryPossible: "False QuorumHealthy",
      Hibernated: "False Running",
      Paused: "False NotPaused",
      BackupReady: "False NoBackupYet",
    });
    expect(status).toMatchObject({
      observedGeneration: 4,
      replicas: 3,
      readyReplicas: 3,
      voters: 3,
      learners: 0,
      leader: "example-0",
      version: "0.1.0",
      etcdVersion: "3.6.16",
      endpoints: { client: "http://example-client.ns.svc:2379" },
    });
    expect(status.members?.map(({ name, role, phase, healthy }) => [name, role, phase, healthy])).toEqual([
      ["example-0", "Leader", "Running", true],
      ["example-1", "Follower", "Running", true],
      ["example-2", "Follower", "Running", true],
    ]);
    expect(status.operation).toBeUndefined();
  });

  test("the status lists the external endpoints in etcdctl's format", () => {
    const { cluster } = observed();
    const outside = [
      { host: "192.0.2.7", port: 2379 },
      { host: "2001:db8::7", port: 2379 },
    ];
    const endpointOf = (overrides: Partial<Observation["cluster"]>) =>
      statusOf(observed({ cluster: { ...cluster, outside, ...overrides } })).endpoints?.external;
    expect(endpointOf({})).toBe("http://192.0.2.7:2379,http://[2001:db8::7]:2379");
    expect(endpointOf({ tls: { mode: "Required" }, outside: outside.slice(0, 1) })).toBe("https://192.0.2.7:2379");
    expect(endpointOf({ outside: [] })).toBeUndefined();
  });

  const withoutQuorum = {
    pods: [pod(0, running(0, { healthy: false })), pod(1, { kind: "Unreachable" }), pod(2, { kind: "Unreachable" })],
  } as const;
  test.each<[name: string, observation: Observation, decision: Decision, expected: Readonly<Record<string, string>>]>([
    [
      "is neither available nor progressing without a quorum",
      observed({ ...withoutQuorum, members: undefined }),
      { step: { kind: "Wait", retryMs: 1000 }, reason: "QuorumLost", message: "no quorum" },
      {
        Available: "False QuorumLost",
        Progressing: "False QuorumLost",
        Degraded: "True QuorumLost",
        QuorumHealthy: "False QuorumLost",
        RecoveryPossible: "True SurvivorFound",
      },
    ],
    [
      "is available and has a quorum, but is degraded, if the members require a login",
      observed({ pods: [0, 1, 2].map((ordinal) => pod(ordinal, loginRequired(ordinal))), members: undefined }),
      { step: { kind: "Wait", retryMs: 1000 }, reason: "LoginRequired", message: "authentication is on" },
      {
        Available: "True ClusterAvailable",
        Progressing: "False LoginRequired",
        Degraded: "True LoginRequired",
        QuorumHealthy: "True QuorumHealthy",
      },
    ],
    [
      "is available and degraded if one member is unreachable",
      observed({ pods: [pod(0), pod(1), pod(2, { kind: "Unreachable" })] }),
      { step: { kind: "Wait", retryMs: 5000 }, reason: "MemberUnhealthy", message: "example-2 does not respond" },
      {
        Available: "True ClusterAvailable",
        Progressing: "False MemberUnhealthy",
        Degraded: "True MemberUnhealthy",
        QuorumHealthy: "True QuorumHealthy",
      },
    ],
    [
      "is unavailable but not degraded before the first member has started",
      observed({ recorded: {}, pods: [pod(0, { kind: "Waiting", volume: "Empty" })], members: undefined }),
      { step: { kind: "Wait", retryMs: 1000 }, reason: "Bootstrapping", message: "example-0 is being started" },
      {
        Available: "False NotFounded",
        Progressing: "True Bootstrapping",
        Degraded: "False AllMembersHealthy",
        QuorumHealthy: "False NotFounded",
      },
    ],
    [
      "is not progressing if the rollout has stalled",
      observed(),
      { step: { kind: "Wait", retryMs: 5000 }, reason: "RolloutStalled", message: "example-2 does not become healthy" },
      {
        Ready: "False RolloutStalled",
        Available: "True ClusterAvailable",
        Progressing: "False RolloutStalled",
        Degraded: "True RolloutStalled",
      },
    ],
    [
      "reports hibernation in all relevant conditions",
      observed({
        cluster: { ...observed().cluster, desired: 0 },
        pods: [],
        members: undefined,
      }),
      { step: { kind: "None" }, reason: "Hibernated", message: "asleep" },
      {
        Ready: "True Hibernated",
        Available: "False Hibernated",
        QuorumHealthy: "False Hibernated",
        Hibernated: "True Hibernated",
        Degraded: "False AllMembersHealthy",
      },
    ],
    [
      "is not available if the database is full and rejects writes",
      observed({ pods: [pod(0, running(0, { errors: ["memberID:1 alarm:NOSPACE "] })), pod(1), pod(2)] }),
      IDLE,
      { Ready: "False NoSpace", Available: "False NoSpace" },
    ],
  ])("the cluster %s", (_name, observation, decision, expected) => {
    expect(conditionSummary(statusOf(observation, decision))).toMatchObject(expected);
  });

  test("the status records the operation that is about to start, and clears it when none is in progress", () => {
    const operation = {
      type: "ScaleUp",
      phase: "AddLearner",
      target: "example-3",
      memberId: "b3",
      startedMs: NOW_MS,
      attempt: 1,
    } as const;
    const inProgress = statusOf(observed(), {
      step: { kind: "AddLearner", ordinal: 3 },
      reason: "ScalingUp",
      message: "",
      operation,
    });
    expect(inProgress.operation).toEqual({
      type: "ScaleUp",
      phase: "AddLearner",
      target: "example-3",
      memberID: "b3",
      startedAt: "2026-01-02T03:04:05Z",
      attempt: 1,
    });
    expect(statusOf(observed(), IDLE, inProgress).operation).toBeUndefined();
  });

  test("without a quorum, the status keeps the cluster ID and the last known membership", () => {
    const previousStatus = {
      ...statusOf(observed()),
      clusterID: CLUSTER_ID,
    };
    const status = statusOf(observed({ ...withoutQuorum, members: undefined }), IDLE, previousStatus);
    expect(status).toMatchObject({ clusterID: CLUSTER_ID, voters: 3, leader: "" });
    expect(status.members?.map(({ id }) => id)).toEqual(["a0", "a1", "a2"]);
  });

  test("the status does not change if only sizes and indexes change, unless a refresh is requested", () => {
    const previousStatus = statusOf(observed());
    const later = observed({
      nowMs: NOW_MS + 10_000,
      pods: [0, 1, 2].map((ordinal) => pod(ordinal, running(ordinal, { raftIndex: 99, dbSize: 8192 }))),
    });
    const cluster = { ...etcdCluster({}, "example"), status: previousStatus };
    expect(clusterStatus(later, IDLE, cluster, { shouldRefreshStats: false, backups: NO_BACKUPS })).toEqual(
      previousStatus,
    );
    expect(
      clusterStatus(later, IDLE, cluster, { shouldRefreshStats: true, backups: NO_BACKUPS }).members?.[1]?.raftIndex,
    ).toBe(99);
  });

  test("a condition's transition time is updated when its status changes, but not when its reason does", () => {
    const previousStatus = statusOf(observed());
    const later = observed({ nowMs: NOW_MS + 60_000, pods: [pod(0), pod(1), pod(2, { kind: "Unreachable" })] });
    const status = statusOf(later, { ...IDLE, reason: "MemberUnhealthy" }, previousStatus);
    expect(findCondition(status.conditions, "Progressing")?.lastTransitionTime).toBe("2026-01-02T03:04:05Z");
    expect(findCondition(status.conditions, "Degraded")?.lastTransitionTime).toBe("2026-01-02T03:05:05Z");
  });
});

describe("events of a cluster", () => {
  const learner: Member = { id: "a3", ordinal: 3, name: "", isLearner: true };
  const withLearner = observed({
    pods: [pod(0), pod(1), pod(2), pod(3, running(3, { isLearner: true }))],
    members: [voter(0), voter(1), voter(2), learner],
  });
  const fourVoters = observed({
    pods: [pod(0), pod(1), pod(2), pod(3)],
    members: [voter(0), voter(1), voter(2), voter(3)],
  });

  test.each<[name: string, from: Observation, to: Observation, expected: readonly string[]]>([
    ["no event is emitted if nothing has changed", observed(), observed(), []],
    ["a learner's promotion emits MemberAdded", withLearner, fourVoters, ["MemberAdded"]],
    ["a new learner emits no event", observed(), withLearner, []],
    [
      "a member's removal emits MemberRemoved",
      fourVoters,
      observed({ pods: [pod(0), pod(1), pod(2)] }),
      ["MemberRemoved"],
    ],
    [
      "a new member at the same ordinal emits MemberReplaced",
      observed(),
      observed({
        pods: [pod(0), pod(1), pod(2, running(2, { memberId: "b2" }))],
        members: [voter(0), voter(1), { ...voter(2), id: "b2" }],
      }),
      ["MemberReplaced"],
    ],
    [
      "a lost quorum emits ClusterUnavailable and QuorumLost",
      observed(),
      observed({ pods: [], members: undefined }),
      ["ClusterUnavailable", "QuorumLost"],
    ],
    ["no removal is reported while the membership is unknown", fourVoters, observed({ members: undefined }), []],
  ])("%s", (_name, from, to, expected) => {
    expect(eventsOf(from, to)).toEqual(expected);
  });

  test("a replacement member that was observed as a learner emits MemberReplaced instead of MemberAdded", () => {
    const replacing: Decision = {
      step: { kind: "FinishReplace", memberId: "a2", successorId: "b2", ordinal: 2 },
      reason: "ReplacingMember",
      message: "",
      operation: { type: "Replace", phase: "FinishReplace", target: "example-2", startedMs: NOW_MS, attempt: 1 },
    };
    const successor: Member = { id: "b2", ordinal: 2, name: "", isLearner: true };
    const withSuccessor = observed({
      pods: [pod(0), pod(1), pod(2, running(2, { memberId: "b2", isLearner: true }))],
      members: [voter(0), voter(1), voter(2), successor],
    });
    const swapped = observed({
      pods: [pod(0), pod(1), pod(2, running(2, { memberId: "b2" }))],
      members: [voter(0), voter(1), { ...voter(2), id: "b2" }],
    });
    expect(eventsOf(withSuccessor, swapped, IDLE, replacing)).toEqual(["MemberReplaced"]);
  });

  test("an even size emits one warning per change of the spec", () => {
    const even = observed({
      cluster: { ...observed().cluster, generation: 5, desired: 4 },
    });
    expect(eventsOf(observed(), even)).toEqual(["EvenSize"]);
    expect(eventsOf(even, even)).toEqual([]);
  });
});

function eventsOf(
  from: Observation,
  to: Observation,
  decision = IDLE,
  previousDecision: Decision = IDLE,
): readonly string[] {
  const previousStatus = statusOf(from, previousDecision);
  const cluster = { ...etcdCluster({}, "example"), status: previousStatus };
  const status = clusterStatus(to, decision, cluster, { shouldRefreshStats: true, backups: NO_BACKUPS });
  return clusterEvents(to, decision, cluster, status).map(({ reason }) => reason);
}
