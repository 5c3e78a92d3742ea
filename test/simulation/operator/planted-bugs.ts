import { act, operationFor, wait } from "#/operator/plan/cluster/make-decision.ts";
import type { Decision } from "#/operator/plan/cluster/decision.ts";
import { isHealthy, podAt } from "#/operator/plan/cluster/member-pod.ts";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";

/** A planner with a plausible bug, and the violation that the explorer must report for it. */
export interface PlantedBug {
  readonly name: string;
  readonly plan: (observation: Observation) => Decision;
  readonly violation: RegExp;
  /** The cluster size at which the bug shows. */
  readonly members: number;
  readonly faults: number;
  /** Whether the bug needs an in-place restore. */
  readonly restored?: boolean;
  /** Whether the bug needs volumes that a deleted cluster left behind. */
  readonly adopted?: boolean;
  /** Whether the bug needs a recovery from a survivor. */
  readonly recovered?: boolean;
  /** The number of states within which the explorer must find the bug. */
  readonly statesMax: number;
}

/** Bugs that were found in other operators, and in drafts of this one. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  {
    name: "sorts ordinals as text",
    plan: removeInTextOrder,
    violation: /RemoveMember 9 before 10/,
    members: 11,
    faults: 0,
    statesMax: 10,
  },
  {
    name: "removes the leader without a transfer",
    plan: (observation) => {
      const decision = plan(observation);
      const { step } = decision;
      if (step.kind !== "MoveLeader" || decision.reason !== "ScalingDown") return decision;
      return {
        ...decision,
        ...act(
          { kind: "RemoveMember", ...step.from },
          "ScalingDown",
          "the leader leaves the cluster",
          decision.operation,
        ),
      };
    },
    violation: /RemoveMember 2, which leads/,
    members: 3,
    faults: 0,
    statesMax: 10,
  },
  {
    name: "ignores a learner that is still joining",
    plan: (observation) => {
      const members = observation.members?.filter(({ isLearner }) => !isLearner);
      return plan({ ...observation, members });
    },
    violation: /AddLearner while another change is in flight/,
    members: 2,
    faults: 0,
    statesMax: 10,
  },
  {
    name: "treats an unresponsive voter as one that lost its disk",
    plan: (observation) => plan({ ...observation, pods: observation.pods.map(withoutDisk) }),
    violation: /StartReplace of \d, whose disk is intact/,
    members: 3,
    faults: 1,
    statesMax: 500,
  },
  {
    name: "restarts the next pod before the previous one is healthy",
    plan: restartWithoutWaiting,
    violation: /DeletePod \d before \d is well/,
    members: 3,
    faults: 1,
    statesMax: 1000,
  },
  {
    name: "bootstraps the cluster again when the first pod starts with an empty disk",
    plan: (observation) => {
      const isWaiting = podAt(observation, 0)?.process.kind === "Waiting" && observation.members === undefined;
      return plan(isWaiting ? { ...observation, recorded: {} } : observation);
    },
    violation: /a second cluster is founded/,
    members: 1,
    faults: 1,
    statesMax: 100,
  },
  {
    name: "forgets which pod received permission to join",
    plan: (observation) => {
      const { operation, ...decision } = plan(observation);
      if (!operation) return decision;
      const { podUid: _, ...withoutPodUid } = operation;
      return { ...decision, operation: withoutPodUid };
    },
    violation: /an empty disk gets the id of a member that has run/,
    members: 2,
    faults: 1,
    statesMax: 5000,
  },
  {
    name: "leaves the claims of removed members behind",
    plan: (observation) => {
      const decision = plan(observation);
      return decision.step.kind === "DeleteClaim" ? { ...decision, step: { kind: "Wait", retryMs: 1 } } : decision;
    },
    violation: /gets stuck/,
    members: 2,
    faults: 0,
    statesMax: 10,
  },
  {
    name: "deletes unresponsive pods while the quorum is lost",
    plan: (observation) => {
      const decision = plan(observation);
      const pod = observation.pods.find(({ ready, terminating }) => !ready && !terminating);
      if (decision.reason !== "QuorumLost" || !pod) return decision;
      const repairing = operationFor(observation, "Replace", pod.name);
      return act(
        { kind: "DeletePod", name: pod.name, uid: pod.uid },
        "QuorumLost",
        "restarting an unready pod",
        repairing,
      );
    },
    violation: /DeletePod while the quorum is lost/,
    members: 2,
    faults: 1,
    statesMax: 200,
  },
  {
    name: "stops all work while a write is rejected",
    plan: (observation) => {
      const decision = plan(observation);
      const isBlocked = observation.refusals.length > 0 && decision.step.kind !== "None";
      return isBlocked ? wait("ObjectRefused", "a write is refused", 1000, observation.recorded.operation) : decision;
    },
    violation: /gets stuck/,
    members: 2,
    faults: 2,
    statesMax: 10_000,
  },
  {
    name: "reports AsWanted too early",
    plan: (observation) => {
      const decision = plan(observation);
      return decision.reason === "ApplyingObjects" ? { ...decision, reason: "AsWanted" } : decision;
    },
    violation: /the status says AsWanted of a cluster that is not/,
    members: 1,
    faults: 1,
    statesMax: 200,
  },
  {
    name: "retries a rejected write forever",
    plan: (observation) => {
      const refused = observation.objects.find(({ state }) => state !== "AsWanted");
      if (!refused) return plan(observation);
      return { ...plan(observation), step: { kind: "ApplyObject", object: refused.kind, name: refused.name } };
    },
    violation: /gets stuck/,
    members: 1,
    faults: 2,
    statesMax: 2000,
  },
  {
    name: "acts before it has recorded the operation",
    plan: (observation) => {
      const { operation: _, ...rest } = plan(observation);
      return rest;
    },
    violation: /was not written down/,
    members: 1,
    faults: 0,
    statesMax: 10,
  },
  {
    name: "ignores whether a pod was created before or after an in-place restore",
    plan: (observation) => {
      const pods = observation.pods.map((pod) => ({ ...pod, isForFormerData: false }));
      return plan({ ...observation, pods });
    },
    violation: /the id of a former cluster is taken for that of the restored one/,
    members: 3,
    faults: 0,
    statesMax: 10,
    restored: true,
  },
  {
    name: "deletes the former data as soon as the restored data is on the volume",
    plan: (observation) => {
      const decision = plan(observation);
      const last = observation.claims.findLast(({ ordinal, terminating }) => ordinal > 0 && !terminating);
      const isFilled = observation.claims.some((claim) => claim.isRestored);
      if (!observation.replacement || !isFilled || !last) return decision;
      const { ordinal, uid } = last;
      return act({ kind: "DeleteClaim", ordinal, uid }, "RestoringVolume", "freeing disk space", decision.operation);
    },
    violation: /DeleteClaim 2, which holds former data, before the restored ones serve/,
    members: 3,
    faults: 0,
    statesMax: 10,
    restored: true,
  },
  {
    name: "assumes that a restore can always be rolled back",
    plan: ({ replacement, ...rest }) =>
      plan({
        ...rest,
        replacement: replacement && {
          ...(!rest.recorded.clusterId && { wayBack: { clusterID: "c0" } }),
          ...replacement,
        },
      }),
    violation: /data are given back, and there are none/,
    members: 1,
    faults: 3,
    statesMax: 200_000,
    restored: true,
  },
  {
    name: "creates pods for the data of an abandoned restore",
    plan: (observation) => {
      const { isForFormerData: _, ...statefulSet } = observation.statefulSet ?? { replicas: 0, templateObserved: true };
      return plan(observation.statefulSet ? { ...observation, statefulSet } : observation);
    },
    violation: /gets stuck/,
    members: 1,
    faults: 2,
    statesMax: 1000,
    restored: true,
  },
  {
    name: "mistakes the result of an earlier restore's Job for the current one",
    plan: (observation) => {
      const { seedRestore } = observation;
      if (seedRestore?.job.kind !== "Succeeded") return plan(observation);
      const result = { ok: true, command: "restore-fetch", outcome: "Owned" } as const;
      const job = observation.replacement?.ordinal === undefined ? { kind: "Missing" } : { kind: "Succeeded", result };
      return plan({ ...observation, seedRestore: { ...seedRestore, job } });
    },
    violation: /a volume without the backup is said to be filled/,
    members: 1,
    faults: 3,
    statesMax: 200_000,
    restored: true,
  },
  {
    name: "bootstraps a new cluster instead of adopting the retained volumes if the first volume is missing",
    plan: (observation) => {
      const seed = podAt(observation, 0)?.process;
      const isGone =
        seed?.kind === "Waiting" && seed.volume === "Empty" && observation.recorded.clusterId === undefined;
      const { adopt: _, ...cluster } = observation.cluster;
      const claims = observation.claims.filter(({ isOwned }) => isOwned);
      return plan(isGone ? { ...observation, cluster, claims } : observation);
    },
    violation: /a cluster is founded that was to go on with what there is/,
    members: 3,
    faults: 1,
    statesMax: 50,
    adopted: true,
  },
];

function removeInTextOrder(observation: Observation): Decision {
  const decision = plan(observation);
  if (decision.step.kind !== "RemoveMember") return decision;
  const surplusMembers = (observation.members ?? []).filter(
    ({ ordinal = 0 }) => ordinal >= observation.cluster.desired,
  );
  const last = surplusMembers.toSorted((a, b) => (String(a.ordinal) < String(b.ordinal) ? 1 : -1))[0];
  if (last?.ordinal === undefined) return decision;
  return { ...decision, step: { kind: "RemoveMember", memberId: last.id, ordinal: last.ordinal } };
}

function withoutDisk(pod: Observation["pods"][number]): Observation["pods"][number] {
  return pod.process.kind === "Unreachable" ? { ...pod, process: { kind: "Waiting", volume: "Lost" } } : pod;
}

function restartWithoutWaiting(observation: Observation): Decision {
  const decision = plan(observation);
  if (decision.step.kind !== "Wait" || decision.reason !== "RolloutInProgress") return decision;
  const next = observation.members?.find((member) => {
    return podAt(observation, member.ordinal)?.upToDate === false && isHealthy(observation, member);
  });
  const pod = podAt(observation, next?.ordinal);
  if (!pod) return decision;
  const rolling = operationFor(observation, "Rollout", pod.name);
  return act(
    { kind: "DeletePod", name: pod.name, uid: pod.uid },
    "RolloutInProgress",
    "restarting the next pod",
    rolling,
  );
}
