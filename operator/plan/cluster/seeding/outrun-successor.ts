import type { Decision } from "../decision.ts";
import { hasAllWritesOf } from "../lifecycle/survivors.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { currentLeader, podAt } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import { dependsOnPartner, partnerPrimary } from "../partner/observed-partner.ts";
import { beginPromotion, usableSurvivors } from "../partner/promote-volume.ts";
import { secondPrimaryMessage } from "../partner/second-primary.ts";
import { overriddenSuccessor } from "../partner/successor.ts";
import { hasQuorum } from "../quorum.ts";

/**
 * Lets a site with `spec.ignoreSuccessor` run only pods that refuse clients. The template gets that hold while the
 * StatefulSet has no replicas. A site that still runs stops first, once no volume or damaged member would be lost by that.
 */
export function holdUntilJump(observation: Observation): Decision | undefined {
  const { statefulSet, pods, claims, recorded } = observation;
  if (!statefulSet || !needsJump(observation) || partnerPrimary(observation)) return undefined;
  const message = "restarting the pods without clients, so that the revision can jump above the successor's";
  if (statefulSet.replicas === 0) {
    const isDone = statefulSet.holdsUntilJump && pods.every(({ terminating }) => terminating);
    return isDone ? undefined : wait("Recovering", message, RETRY_MS.memberProcess, recorded.operation);
  }
  const isUnsafe = claims.some(({ terminating, ordinal }) => terminating || memberDamage(observation, ordinal));
  if (statefulSet.holdsUntilJump || isUnsafe) return undefined;
  return act({ kind: "ScaleStatefulSet", replicas: 0 }, "Recovering", message, recorded.operation);
}

/**
 * Makes the revision jump in a site that has started again through `spec.ignoreSuccessor`, by promoting one member on its
 * volume. The members refuse clients, so the leader of any quorum has every acknowledged write.
 */
export function outrunSuccessor(observation: Observation): Decision | undefined {
  const { statefulSet, pods, recorded } = observation;
  if (!statefulSet?.holdsUntilJump || !needsJump(observation) || !hasQuorum(observation)) return undefined;
  const refusal = secondPrimaryMessage(observation);
  if (refusal !== undefined) return wait("PartnerIsPrimary", refusal, RETRY_MS.pod, recorded.operation);
  const leader = podAt(observation, currentLeader(observation)?.ordinal)?.process;
  const chosen = usableSurvivors(observation).find(
    ({ process }) => leader?.kind === "Running" && hasAllWritesOf(process, leader),
  );
  // A pod from before the hold serves until it has stopped.
  if (chosen && !pods.some(({ terminating, process }) => terminating && process.kind === "Running"))
    return beginPromotion(observation, chosen);
  const message =
    "refusing clients until an intact member has all writes, so that the revision can jump above the successor's";
  return wait("Recovering", message, RETRY_MS.memberProcess, recorded.operation);
}

function needsJump(observation: Observation): boolean {
  return (
    overriddenSuccessor(observation) !== undefined && observation.cluster.desired > 0 && !dependsOnPartner(observation)
  );
}
