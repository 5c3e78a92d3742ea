import { describe, expect, test } from "vitest";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import type { Operation } from "#/operator/plan/cluster/operation.ts";
import { plan } from "#/operator/plan/plan.ts";
import { describeDecision } from "#/test/simulation/operator/plan-runner.ts";
import {
  permitted,
  NOW_MS,
  claim,
  learnerAt,
  observed,
  pod,
  running,
  unreachable,
  voter,
  waiting,
} from "./observed.ts";

type Row = readonly [situation: string, observation: Observation, step: string, message?: string | RegExp];

function withOperation(overrides: Partial<Operation>): { readonly clusterId: string; readonly operation: Operation } {
  const operation = {
    type: "ScaleUp",
    phase: "GrantJoin",
    target: "x-1",
    startedMs: NOW_MS - 1000,
    attempt: 1,
    ...overrides,
  } as const;
  return { clusterId: "c1", operation };
}

/** Returns a pod whose member requires a login. */
function loginRequiredPod(ordinal: number, healthy = true): Observation["pods"][number] {
  const process = { kind: "LoginRequired", memberId: `m${ordinal}`, clusterId: "c1", healthy } as const;
  return pod(ordinal, { process, ready: healthy });
}

const MINUTE_MS = 60_000;
const podsWithOneUnreachable = (ordinal: number, size: number): Observation["pods"] => {
  return Array.from({ length: size }, (_, index) => (index === ordinal ? unreachable(index) : pod(index)));
};

/** Returns a cluster with the voter x-0 and the learner x-1. */
function withLearner(overrides: Partial<Observation> = {}): Observation {
  return observed(2, { members: [voter(0), learnerAt(1)], ...overrides });
}

/** Returns a cluster in which x-2 has lost its disk, and a learner has been added to replace it. */
function withSuccessor(overrides: Partial<Observation> = {}): Observation {
  const members = [voter(0), voter(1), voter(2), learnerAt(2, "m9")];
  return observed(3, { members, pods: [pod(0), pod(1), waiting(2, "Lost")], ...overrides });
}

const DELETION = { policy: "SnapshotThenDelete", startedMs: NOW_MS - MINUTE_MS, volumeBackups: [] } as const;
const deletedCluster = (
  overrides: Partial<NonNullable<Observation["cluster"]["deletion"]>>,
): Observation["cluster"] => {
  return { ...observed(3).cluster, deletion: { ...DELETION, ...overrides } };
};

/**
 * The planner's expected decisions, grouped by topic. The seed is the first member of a new cluster. A permit is the
 * operator's single-use permission for a pod to start a member on its volume. A foreign member, volume or claim does
 * not belong to this EtcdCluster.
 */
const RULES: readonly (readonly [rule: string, rows: readonly Row[]])[] = [
  [
    "pause",
    [
      [
        "a paused cluster takes no step even if it differs from its spec",
        observed(3, { cluster: { paused: true, desired: 1 } }),
        "None Paused",
      ],
      [
        "a pause does not block a deletion",
        observed(3, { cluster: { paused: true, deletion: { ...DELETION, policy: "Retain" } } }),
        "RemoveFinalizer",
      ],
    ],
  ],
  [
    "deletion",
    [
      [
        "Retain removes the finalizer at once",
        observed(3, { cluster: deletedCluster({ policy: "Retain" }) }),
        "RemoveFinalizer",
      ],
      ["Delete stops the pods", observed(3, { cluster: deletedCluster({ policy: "Delete" }) }), "ScaleStatefulSet 0"],
      [
        "Delete removes the claims one by one, without waiting for stuck pods",
        observed(3, {
          cluster: deletedCluster({ policy: "Delete" }),
          statefulSet: { replicas: 0, templateObserved: true },
          claims: [claim(0, { terminating: true }), claim(1)],
          pods: [pod(0, { terminating: true })],
          members: undefined,
        }),
        "DeleteClaim 1",
      ],
      [
        "Delete keeps a claim from an earlier cluster with the same name",
        observed(3, {
          cluster: deletedCluster({ policy: "Delete" }),
          statefulSet: undefined,
          claims: [claim(0, { terminating: true }), claim(1, { isOwned: false })],
        }),
        "RemoveFinalizer",
      ],
      [
        "SnapshotThenDelete stops the pods before its backup",
        observed(3, { cluster: deletedCluster({}) }),
        "ScaleStatefulSet 0",
      ],
      [
        "--cascade=orphan deletes nothing",
        observed(3, { cluster: deletedCluster({ policy: "Delete", isOrphaning: true }) }),
        "RemoveFinalizer",
      ],
    ],
  ],
  [
    "identity",
    [
      [
        "waits if a pod belongs to another cluster",
        observed(3, { pods: [pod(0), pod(1), pod(2, { process: running(2, { clusterId: "c2" }) })] }),
        "Wait ClusterIDMismatch",
        "x-2 belongs to cluster c2, but this is cluster c1",
      ],
      [
        "waits if the pods report two cluster IDs before one is recorded",
        observed(2, { recorded: {}, pods: [pod(0), pod(1, { process: running(1, { clusterId: "c2" }) })] }),
        "Wait ClusterIDMismatch",
      ],
      [
        "waits if a member matches no pod of the cluster",
        observed(3, {
          members: [voter(0), voter(1), voter(2), { id: "f", ordinal: undefined, name: "old", isLearner: false }],
        }),
        "Wait ForeignMember",
        /member f \(old\) was not added by the operator, and its peer URL matches no pod .* etcdctl member remove/,
      ],
      [
        "waits if a foreign learner prevents other members from joining",
        observed(3, {
          members: [voter(0), voter(1), voter(2), { id: "f", ordinal: undefined, name: "", isLearner: true }],
          pods: [pod(0), waiting(1, "Empty"), pod(2)],
        }),
        "Wait ForeignMember",
      ],
      [
        "replaces a member that lost its disk, despite a foreign member",
        observed(3, {
          members: [voter(0), voter(1), voter(2), { id: "f", ordinal: undefined, name: "old", isLearner: false }],
          pods: [pod(0), waiting(1, "Empty"), pod(2)],
        }),
        "StartReplace 1",
      ],
      [
        "waits until the cluster has left a joint configuration",
        observed(3, { members: [voter(0), voter(1), voter(1, "m9"), voter(2)] }),
        "Wait ReplacingMember",
      ],
    ],
  ],
  [
    "bootstrap",
    [
      [
        "grants the seed permit to the first pod of a restored cluster",
        observed(1, {
          recorded: {},
          members: undefined,
          pods: [waiting(0, "Empty")],
          claims: [claim(0, { isRestored: true })],
          seedRestore: { job: { kind: "Missing" } },
        }),
        "GrantSeed x-0",
      ],
      [
        "grants the permit again to the same pod if its volume is still empty",
        observed(1, {
          ...permitted({ podUid: "p0", started: false }),
          members: undefined,
          pods: [waiting(0, "Empty")],
        }),
        "GrantSeed x-0",
      ],
      [
        "continues with a volume whose permit was granted to an earlier pod",
        observed(1, {
          ...permitted({ podUid: "old", started: false }),
          members: undefined,
          pods: [waiting(0, "Granted")],
        }),
        "GrantSeed x-0",
      ],
      [
        "records that the seed is starting",
        observed(1, {
          ...permitted({ podUid: "p0", started: false }),
          members: undefined,
          pods: [pod(0, { process: { kind: "Starting" } })],
        }),
        "LatchSeedStarted",
      ],
      [
        "does not bootstrap an empty pod after an earlier seed has started",
        observed(1, {
          ...permitted({ podUid: "old", started: true }),
          members: undefined,
          pods: [waiting(0, "Empty")],
        }),
        "Wait BootstrapInterrupted",
        "does not bootstrap it again",
      ],
      [
        "does not bootstrap on a volume that has lost its data",
        observed(1, { recorded: {}, members: undefined, pods: [waiting(0, "Lost")] }),
        "Wait BootstrapInterrupted",
      ],
      [
        "does not bootstrap on a volume from another cluster",
        observed(1, { recorded: {}, members: undefined, pods: [waiting(0, "Foreign")] }),
        "Wait ForeignVolume",
      ],
      [
        "does not bootstrap if the status is lost and another pod's volume has data",
        observed(2, { recorded: {}, members: undefined, pods: [waiting(0, "Empty"), waiting(1, "Owned")] }),
        "Wait BootstrapInterrupted",
        "the volume was used by an earlier cluster",
      ],
      [
        "records the cluster ID again if the status is lost while pods run",
        observed(2, { recorded: {} }),
        "LatchCluster",
      ],
      [
        "does not bootstrap a new cluster of size 0",
        observed(0, { recorded: {}, members: undefined, statefulSet: undefined }),
        "None Hibernated",
      ],
    ],
  ],
  [
    "a lost quorum",
    [
      [
        "a lost quorum is reported if two of three disks are lost",
        observed(3, { pods: [pod(0), waiting(1, "Empty"), waiting(2, "Lost")] }),
        "Wait QuorumLost",
        "1 of 3 voters are healthy, 2 are needed",
      ],
      [
        "a lost quorum is reported if no member responds",
        observed(2, { members: undefined, pods: [unreachable(0), unreachable(1)] }),
        "Wait QuorumLost",
        "x-1 does not respond, not ready since 2026-01-02T03:04:00Z",
      ],
      [
        "the members' missing pods are created without a quorum",
        observed(3, { members: undefined, pods: [], statefulSet: { replicas: 1, templateObserved: true } }),
        "ScaleStatefulSet 3",
      ],
      [
        "without a quorum, the StatefulSet is not scaled up for a terminating or foreign claim",
        observed(3, {
          members: undefined,
          pods: [],
          claims: [claim(0), claim(1, { terminating: true }), claim(2, { isOwned: false })],
          statefulSet: { replicas: 1, templateObserved: true },
        }),
        "Wait QuorumLost",
      ],
      [
        "a lost quorum blocks a scale-down",
        observed(3, { pods: [pod(0), unreachable(1), unreachable(2)], cluster: { desired: 1 } }),
        "Wait QuorumLost",
      ],
      [
        "a lost quorum blocks hibernation",
        observed(3, { pods: [pod(0), unreachable(1), unreachable(2)], cluster: { desired: 0 } }),
        "Wait QuorumLost",
      ],
      [
        "without a quorum, an outdated pod is left running, and the message suggests deleting it",
        observed(2, { pods: [pod(0), unreachable(1, { upToDate: false })] }),
        "Wait QuorumLost",
        "kubectl delete pod x-1",
      ],
      [
        "without a quorum, crashed pods are still restarted with the current template, one at a time",
        observed(3, {
          members: undefined,
          pods: [0, 1, 2].map((index) =>
            unreachable(index, { upToDate: index === 0, problem: "OOMKilled, exit code 137" }),
          ),
        }),
        "DeletePod x-1",
      ],
      [
        "without a quorum, crashed pods are left alone if they have the current template",
        observed(2, {
          members: undefined,
          pods: [0, 1].map((index) => unreachable(index, { problem: "CrashLoopBackOff, exit code 137" })),
        }),
        "Wait QuorumLost",
      ],
      [
        "no lost quorum is reported if a majority is serving but requires a login",
        observed(3, { members: undefined, pods: [loginRequiredPod(0), loginRequiredPod(1), unreachable(2)] }),
        "Wait LoginRequired",
        /etcdctl --user root auth disable; x-2 does not respond/,
      ],
      [
        "if all members serve but require a login, one of them is restarted to use certificates",
        observed(3, {
          cluster: { tls: { mode: "Disabled", newPodsUseTls: true } },
          members: undefined,
          pods: [loginRequiredPod(0), loginRequiredPod(1), { ...loginRequiredPod(2), upToDate: false }],
        }),
        "DeletePod x-2",
      ],
      [
        "a member that requires a login is not restarted while another member is unreachable",
        observed(3, {
          cluster: { tls: { mode: "Disabled", newPodsUseTls: true } },
          members: undefined,
          pods: [loginRequiredPod(0), unreachable(1), { ...loginRequiredPod(2), upToDate: false }],
        }),
        "Wait LoginRequired",
      ],
      [
        "a lost quorum is reported if the members that require a login are not serving",
        observed(3, { members: undefined, pods: [loginRequiredPod(0, false), unreachable(1), unreachable(2)] }),
        "Wait QuorumLost",
        "x-0 requires a login",
      ],
    ],
  ],
  [
    "a learner",
    [
      ["a learner is promoted if its pod is running", withLearner(), "Promote 1"],
      [
        "a learner gets a permit if its pod is waiting",
        withLearner({ pods: [pod(0), waiting(1, "Empty")] }),
        "GrantJoin x-1",
      ],
      [
        "a learner gets the permit again if its pod's volume is still empty",
        withLearner({ pods: [pod(0), waiting(1, "Empty")], recorded: withOperation({ memberId: "m1", podUid: "p1" }) }),
        "GrantJoin x-1",
      ],
      [
        "a learner is removed if both the pod that got its permit and the volume are gone",
        withLearner({ pods: [pod(0), waiting(1, "Empty")], recorded: withOperation({ memberId: "m1", podUid: "p9" }) }),
        "RemoveMember 1",
        "lost its disk before it was promoted",
      ],
      [
        "a learner continues to join if the pod that got its permit is gone but the volume remains",
        withLearner({
          pods: [pod(0), waiting(1, "Granted")],
          recorded: withOperation({ memberId: "m1", podUid: "p9" }),
        }),
        "GrantJoin x-1",
      ],
      [
        "a learner that does not respond is given time to catch up",
        withLearner({ pods: [pod(0), unreachable(1)] }),
        "Wait LearnerCatchingUp",
      ],
      [
        "a learner is restarted if it does not respond and is out of date",
        withLearner({ pods: [pod(0), unreachable(1, { upToDate: false })] }),
        "DeletePod x-1",
      ],
      [
        "a learner is removed if it is beyond the desired size",
        withLearner({ cluster: { ...observed(1).cluster } }),
        "RemoveMember 1",
      ],
      [
        "a learner is kept after five hours if it is making progress",
        withLearner({
          pods: [
            pod(0),
            pod(1, { process: { kind: "Starting", memberId: "m1" }, lastProgressMs: NOW_MS - 9 * MINUTE_MS }),
          ],
          recorded: withOperation({ memberId: "m1", startedMs: NOW_MS - 300 * MINUTE_MS }),
        }),
        "Wait LearnerCatchingUp",
      ],
      [
        "a learner is removed if its progress stopped 10 minutes ago",
        withLearner({
          pods: [
            pod(0),
            pod(1, { process: { kind: "Starting", memberId: "m1" }, lastProgressMs: NOW_MS - 10 * MINUTE_MS }),
          ],
          recorded: withOperation({ memberId: "m1", startedMs: NOW_MS - 300 * MINUTE_MS }),
        }),
        "RemoveMember 1",
      ],
      [
        "a learner is removed if it has not caught up after 10 minutes",
        withLearner({
          pods: [pod(0), unreachable(1)],
          recorded: withOperation({ memberId: "m1", startedMs: NOW_MS - 10 * MINUTE_MS }),
        }),
        "RemoveMember 1",
        "has not caught up since 2026-01-02T02:54:05Z",
      ],
      [
        "a learner gets one promotion attempt after 10 minutes if it has had none",
        withLearner({ recorded: withOperation({ memberId: "m1", startedMs: NOW_MS - 10 * MINUTE_MS }) }),
        "Promote 1",
      ],
      [
        "a learner is removed after 10 minutes if its promotion was already attempted",
        withLearner({
          recorded: withOperation({ phase: "Promote", memberId: "m1", startedMs: NOW_MS - 10 * MINUTE_MS }),
        }),
        "RemoveMember 1",
      ],
      [
        "a new learner gets its own 10 minutes after an earlier learner was abandoned",
        withLearner({
          pods: [pod(0), unreachable(1)],
          recorded: withOperation({ memberId: "m0", startedMs: NOW_MS - 10 * MINUTE_MS }),
        }),
        "Wait LearnerCatchingUp",
      ],
      [
        "a learner that lost its disk is removed even if the voter that it was replacing was removed externally",
        observed(2, {
          members: [voter(0), learnerAt(1)],
          pods: [pod(0), waiting(1, "Empty")],
          recorded: withOperation({ type: "Replace", memberId: "m1", podUid: "p9" }),
        }),
        "RemoveMember 1",
      ],
      ["a learner gets a permit to join as a voter's replacement", withSuccessor(), "GrantJoin x-2"],
      [
        "a learner replaces the voter once the learner is healthy",
        withSuccessor({ pods: [pod(0), pod(1), pod(2, { process: running(2, { memberId: "m9", isLearner: true }) })] }),
        "FinishReplace 2",
      ],
      [
        "a learner is removed if the voter that it was replacing returns",
        withSuccessor({ pods: [pod(0), pod(1), pod(2)] }),
        "RemoveMember 2",
        "the member that it was replacing still has its disk",
      ],
    ],
  ],
  [
    "repair",
    [
      [
        "replaces a voter whose pod is waiting with an empty volume",
        observed(3, { pods: [pod(0), pod(1), waiting(2, "Empty")] }),
        "StartReplace 2",
      ],
      [
        "does not replace a voter whose pod has a volume from another cluster",
        observed(3, { pods: [pod(0), pod(1), waiting(2, "Foreign")] }),
        "Wait MemberUnhealthy",
        "x-2 has a volume that is not its own",
      ],
      [
        "does not replace a voter whose pod is about to start",
        observed(3, { pods: [pod(0), pod(1), waiting(2, "Owned")] }),
        "Wait MemberUnhealthy",
      ],
      [
        "does not replace a voter whose pod is missing",
        observed(3, { pods: [pod(0), pod(1)] }),
        "Wait MemberUnhealthy",
        "x-2 has no pod",
      ],
      [
        "waits for a serving voter that the kubelet has not marked ready yet",
        observed(3, { pods: [pod(0), pod(1), pod(2, { ready: false, sinceMs: NOW_MS - 20_000 })] }),
        "Wait WaitingForPod",
        "x-2 is not ready since",
      ],
      [
        "reports a serving voter as unhealthy if its pod is not ready after a minute",
        observed(3, { pods: [pod(0), pod(1), pod(2, { ready: false, sinceMs: NOW_MS - MINUTE_MS })] }),
        "Wait MemberUnhealthy",
        "x-2 is not ready since",
      ],
      [
        "reports the kubelet's message for a container that does not start",
        observed(3, { pods: [pod(0), pod(1), unreachable(2, { problem: "CrashLoopBackOff, exit code 1: no disk" })] }),
        "Wait MemberUnhealthy",
        "(CrashLoopBackOff, exit code 1: no disk)",
      ],
      [
        "reports why a pod cannot be created",
        observed(3, {
          pods: [pod(0), pod(1)],
          statefulSet: { replicas: 3, templateObserved: true, problem: "exceeded quota: pods=2" },
        }),
        "Wait MemberUnhealthy",
        "x-2 has no pod (exceeded quota: pods=2)",
      ],
      [
        "reports why a voter does not respond",
        observed(3, { pods: [pod(0), pod(1), unreachable(2, {}, "no route to 10.0.0.7:2380")] }),
        "Wait MemberUnhealthy",
        "x-2 does not respond, not ready since 2026-01-02T03:04:00Z (no route to 10.0.0.7:2380)",
      ],
      [
        "deletes the claim of a removed member first",
        observed(3, { pods: [pod(0), pod(1), pod(2, { process: running(2, { memberId: "m8", healthy: false }) })] }),
        "DeleteClaim 2",
      ],
      [
        "deletes the pod of a removed member after its claim",
        observed(3, {
          pods: [pod(0), pod(1), pod(2, { process: running(2, { memberId: "m8", healthy: false }) })],
          claims: [claim(0), claim(1), claim(2, { terminating: true })],
        }),
        "DeletePod x-2",
      ],
      [
        "does not delete a removed member's claim if it is foreign",
        observed(3, {
          pods: [pod(0), pod(1), pod(2, { process: running(2, { memberId: "m8", healthy: false }) })],
          claims: [claim(0), claim(1), claim(2, { isOwned: false })],
        }),
        "Wait ForeignVolume",
      ],
      [
        "keeps the volume of a pod that has not responded for 10 minutes, if nothing is known of it",
        observed(3, {
          members: [voter(0), voter(1)],
          pods: [pod(0), pod(1), unreachable(2, { unresponsiveSinceMs: NOW_MS - 10 * MINUTE_MS })],
        }),
        "MarkClaim 2",
      ],
      [
        "replaces the volume of a running pod whose member has left, and that has not responded for 10 minutes",
        observed(3, {
          recorded: { clusterId: "c1", members: [{ name: "x-2", id: "m2" }] },
          members: [voter(0), voter(1)],
          pods: [pod(0), pod(1), unreachable(2, { unresponsiveSinceMs: NOW_MS - 10 * MINUTE_MS })],
        }),
        "DeleteClaim 2",
      ],
      [
        "keeps the volume of a pod that has only been unready for a long time, as during a slow image pull",
        observed(3, {
          members: [voter(0), voter(1)],
          pods: [pod(0), pod(1), unreachable(2, { sinceMs: NOW_MS - 60 * MINUTE_MS })],
        }),
        "Wait ScalingUp",
      ],
      [
        "keeps the volume of a voter that has been unreachable for a day",
        observed(3, { pods: [pod(0), pod(1), unreachable(2, { unresponsiveSinceMs: NOW_MS - 1440 * MINUTE_MS })] }),
        "Wait MemberUnhealthy",
      ],
    ],
  ],
  [
    "size",
    [
      ["re-creates a missing StatefulSet", observed(3, { statefulSet: undefined }), "ScaleStatefulSet 3"],
      [
        "scales a StatefulSet back up to the number of members if it was scaled down externally",
        observed(3, { statefulSet: { replicas: 1, templateObserved: true }, pods: [pod(0), pod(1), unreachable(2)] }),
        "ScaleStatefulSet 3",
      ],
      [
        "deletes a claim beyond the desired size",
        observed(3, { claims: [claim(0), claim(1), claim(2), claim(3), claim(10, { unbound: { phase: "Pending" } })] }),
        "DeleteClaim 10",
      ],
      [
        "keeps a claim beyond the desired size if nothing is known of it",
        observed(3, { claims: [claim(0), claim(1), claim(2), claim(3)] }),
        "MarkClaim 3",
      ],
      [
        "keeps a claim beyond the desired size if it is from an earlier cluster with the same name",
        observed(3, { claims: [claim(0), claim(1), claim(2), claim(3, { isOwned: false })] }),
        "None AsWanted",
      ],
      [
        "adds the lowest ordinal that is waiting, rather than the lowest that is missing",
        observed(3, { members: [voter(0)], pods: [pod(0), unreachable(1), waiting(2, "Empty")] }),
        "AddLearner 2",
      ],
      [
        "removes a dead surplus voter before it can block a desired member from joining",
        observed(4, {
          cluster: { desired: 1 },
          members: [voter(1), voter(2), voter(3)],
          pods: [waiting(0, "Empty"), waiting(1, "Lost"), pod(2, { process: running(2, { isLeader: true }) }), pod(3)],
        }),
        "RemoveMember 1",
      ],
      [
        "waits for a pod that does not exist yet",
        observed(3, { members: [voter(0), voter(1)], pods: [pod(0), pod(1)] }),
        "Wait ScalingUp",
        "x-2 has no pod",
      ],
      [
        "does not add a pod with a foreign volume",
        observed(3, { members: [voter(0), voter(1)], pods: [pod(0), pod(1), waiting(2, "Foreign")] }),
        "Wait ForeignVolume",
      ],
      [
        "removes no member while the leader is unknown",
        observed(3, {
          cluster: { desired: 2 },
          pods: [0, 1, 2].map((ordinal) => pod(ordinal, { process: running(ordinal, { isLeader: false }) })),
        }),
        "Wait ScalingDown",
        "waiting for a leader to be elected",
      ],
      [
        "picks the member with the later term if two report that they are the leader",
        observed(3, {
          cluster: { desired: 2 },
          pods: [pod(0), pod(1), pod(2, { process: running(2, { isLeader: true, raftTerm: 3 }) })],
        }),
        "MoveLeader 2 to 0",
      ],
      [
        "delays hibernation while claims that the quorum needs are being deleted",
        observed(2, { cluster: { desired: 0 }, claims: [claim(0), claim(1, { terminating: true })] }),
        "Wait MembershipBlocked",
      ],
    ],
  ],
  [
    "rollout",
    [
      [
        "waits until the StatefulSet controller has seen the template",
        observed(3, { statefulSet: { replicas: 3, templateObserved: false } }),
        "Wait RolloutInProgress",
      ],
      [
        "restarts no outdated pod before the StatefulSet controller has seen the template",
        observed(3, {
          statefulSet: { replicas: 3, templateObserved: false },
          pods: [pod(0), pod(1), unreachable(2, { upToDate: false })],
        }),
        "Wait RolloutInProgress",
      ],
      [
        "starts with a pod that is already unhealthy",
        observed(3, { pods: [pod(0, { upToDate: false }), pod(1), unreachable(2, { upToDate: false })] }),
        "DeletePod x-2",
      ],
      [
        "does not restart an unreachable pod that the kubelet reports as ready",
        observed(3, { pods: [pod(0), pod(1), unreachable(2, { upToDate: false, ready: true })] }),
        "Wait RolloutInProgress",
      ],
      [
        "waits for a pod that is healthy but not ready",
        observed(3, { pods: [pod(0), pod(1, { upToDate: false }), pod(2, { ready: false })] }),
        "Wait RolloutInProgress",
        "x-2 is not ready since",
      ],
      [
        "transfers leadership to an updated follower",
        observed(3, { pods: [pod(0, { upToDate: false }), pod(1), pod(2)] }),
        "MoveLeader 0 to 1",
      ],
      [
        "does not restart the only member if its claim is being deleted",
        observed(1, { pods: [pod(0, { upToDate: false })], claims: [claim(0, { terminating: true })] }),
        "Wait RolloutBlocked",
        "a restart would lose a disk that the cluster cannot replace",
      ],
      [
        "restarts one of three members whose claim is being deleted, because it can be replaced",
        observed(3, {
          pods: [pod(0), pod(1, { upToDate: false }), pod(2)],
          claims: [claim(0), claim(1, { terminating: true }), claim(2)],
        }),
        "DeletePod x-1",
      ],
    ],
  ],
];

describe.each(RULES)("%s", (_, rows) => {
  for (const [situation, observation, step, message = ""] of rows) {
    test(situation, () => {
      const decision = plan(observation);
      expect(describeDecision(decision)).toBe(step);
      expect(decision.message).toMatch(message);
    });
  }
});

describe("the recorded operation", () => {
  test("the operation counts a new attempt when the next learner is added, and restarts its timer when that learner is observed", () => {
    const previous = { memberId: "m9", podUid: "p9", attempt: 2, startedMs: NOW_MS - 20 * MINUTE_MS };
    const retry = plan(
      observed(2, { members: [voter(0)], pods: [pod(0), waiting(1, "Empty")], recorded: withOperation(previous) }),
    );
    expect(retry.operation).toEqual({
      type: "ScaleUp",
      phase: "AddLearner",
      target: "x-1",
      startedMs: previous.startedMs,
      attempt: 3,
    });
    const afterLearnerAdded = plan(
      withLearner({
        pods: [pod(0), waiting(1, "Empty")],
        recorded: withOperation({ ...retry.operation }),
      }),
    );
    expect(afterLearnerAdded.operation).toEqual({
      type: "ScaleUp",
      phase: "GrantJoin",
      target: "x-1",
      startedMs: NOW_MS,
      attempt: 3,
      memberId: "m1",
      podUid: "p1",
    });
  });

  test("the operation survives a lost quorum, a pause and a scale-up", () => {
    const recorded = withOperation({ memberId: "m1", podUid: "p1" });
    const situations = [
      withLearner({ recorded, members: undefined }),
      withLearner({ recorded, cluster: { ...observed(2).cluster, paused: true } }),
      withLearner({ recorded, cluster: { ...observed(2).cluster, desired: 5 } }),
    ];
    for (const situation of situations) expect(plan(situation).operation).toEqual(recorded.operation);
  });

  test("the operation is cleared when the cluster is in the desired state", () => {
    expect(plan(observed(3, { recorded: withOperation({}) })).operation).toBeUndefined();
  });

  test("the operation and the message do not change as time passes, so waiting does not rewrite the status", () => {
    const later = { nowMs: NOW_MS + 1000 };
    const unhealthy = observed(3, { pods: podsWithOneUnreachable(1, 3) });
    expect(plan({ ...unhealthy, ...later })).toEqual(plan(unhealthy));
  });
});
