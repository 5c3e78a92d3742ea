import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { planLearner } from "../membership/learner.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt } from "../member-pod.ts";
import { nodeProblem } from "../node-problem.ts";
import { canRestartOnNode, isNodeDown, mayBeOnDeadNode, obstaclesBeforeStop } from "./node-obstacles.ts";
import type { Observation } from "../observation.ts";
import { type QuorateObservation, hasQuorum, healthyVoters, majority, voters } from "../quorum.ts";
import { repair } from "../membership/repair.ts";
import { grow } from "../membership/replicas.ts";

/**
 * Plans hibernation (`spec.replicas: 0`), which stops the pods and keeps the claims and the membership. A cluster
 * without a quorum is not hibernated. A learner is removed first, because the operator would lose track of its
 * progress.
 */
export function planHibernation(observation: Observation): Decision | undefined {
  const { cluster, statefulSet } = observation;
  if (cluster.desired > 0) return undefined;
  if (statefulSet === undefined || statefulSet.replicas === 0) return reportHibernation(observation);
  return hasQuorum(observation) ? (planLearner(observation) ?? stopPods(observation)) : undefined;
}

/** Plans for a cluster that has neither data nor replicas. */
export function stayIdle(observation: Observation): Decision {
  if ((observation.statefulSet?.replicas ?? 0) === 0) return reportHibernation(observation);
  return act({ kind: "ScaleStatefulSet", replicas: 0 }, "Hibernating", "spec.replicas is 0: stopping the pods");
}

/** Warns that a hibernated primary takes its standby out of service. */
export function standbyWarning({ cluster, partner }: Observation): string | undefined {
  if (cluster.desired > 0 || partner?.role !== "Primary" || !partner.isRequested) return undefined;
  return `while this primary is hibernated, ${partner.name} serves no writes and takes it for lost: switch over first to keep the cluster available`;
}

/**
 * Waits for the pods to stop, and then reports the cluster as hibernated. An interrupted membership change stays in the
 * status, so that it continues when the cluster resumes.
 */
function reportHibernation(observation: Observation): Decision {
  const { pods, cluster, recorded } = observation;
  const membershipChange = recorded.operation?.memberId === undefined ? undefined : recorded.operation;
  if (pods.length > 0) {
    const causes = pods.flatMap(({ ordinal }) => nodeProblem(observation, ordinal)?.message ?? []);
    const message = [`waiting for ${pods.map((pod) => pod.name).join(", ")} to stop`, ...causes].join("; ");
    return wait(
      "Hibernating",
      message,
      RETRY_MS.pod,
      membershipChange ?? operationFor(observation, "Hibernate", cluster.name),
    );
  }
  const warning = standbyWarning(observation);
  const message = `spec.replicas is 0: no pods are running, and the data is kept${warning === undefined ? "" : `; ${warning}`}`;
  return {
    step: { kind: "None" },
    reason: "Hibernated",
    message,
    ...(membershipChange && { operation: membershipChange }),
  };
}

/**
 * Stops the pods if enough claims remain to resume with a quorum. A claim that is being deleted disappears as soon as
 * its pod stops. If a dead node would keep the hibernation from finishing, a quorum must be able to resume at once.
 * A damaged member may not start again, so that quorum must be intact.
 */
function stopPods(observation: QuorateObservation): Decision {
  const hibernate = operationFor(observation, "Hibernate", observation.cluster.name);
  const votersWithClaims = healthyVoters(observation).filter(
    ({ ordinal }) => claimAt(observation, ordinal)?.terminating !== true,
  );
  if (votersWithClaims.length >= majority(voters(observation).length)) {
    const intact = votersWithClaims.filter(({ ordinal }) => !memberDamage(observation, ordinal));
    if (intact.length < majority(voters(observation).length)) {
      const cause = "the quorum depends on damaged members, which may not start again";
      const remedy = "revert spec.replicas, and repair the damage first";
      return wait("MembershipBlocked", `cannot hibernate, because ${cause}: ${remedy}`, RETRY_MS.pod, hibernate);
    }
    const canFinish = !observation.pods.some((pod) => isNodeDown(pod.node) || mayBeOnDeadNode(observation, pod));
    const resumable = intact.filter(({ ordinal }) => canRestartOnNode(observation, ordinal));
    if (!canFinish && resumable.length < majority(voters(observation).length)) {
      const cause = `the cluster could neither stop nor resume: ${obstaclesBeforeStop(observation).join("; ")}`;
      return wait("MembershipBlocked", `cannot hibernate, because ${cause}`, RETRY_MS.pod, hibernate);
    }
    const message = "spec.replicas is 0: stopping the pods and keeping the data";
    return act({ kind: "ScaleStatefulSet", replicas: 0 }, "Hibernating", message, hibernate);
  }
  const message = "cannot hibernate: too many PVCs are being deleted, and their data would be lost when the pods stop";
  return grow(observation) ?? repair(observation) ?? wait("MembershipBlocked", message, RETRY_MS.manualFix, hibernate);
}
