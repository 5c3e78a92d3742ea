import { claimName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { bootstrapOperation } from "../lifecycle/bootstrap-operation.ts";
import { isAhead, survivors, type Survivor } from "../lifecycle/survivors.ts";
import { act, operationFor, RETRY_MS, wait } from "../make-decision.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt, hasFreshVolume, podAt, unhealthyPodMessage } from "../member-pod.ts";
import type { Claim, Observation, Pod, Promotion } from "../observation.ts";
import { dependsOnPartner } from "./observed-partner.ts";

/**
 * Describes why a member cannot become the primary on its own volume. Such a failover takes no backup first, so it must
 * not leave an intact member's writes behind.
 */
export function promotionObstacle(observation: Observation, chosen: Survivor): string | undefined {
  const askForStore = "name a backup store in spec.recovery.storeRef";
  if (!dependsOnPartner(observation)) return `only a standby can fail over in place: ${askForStore}`;
  if (chosen.process.site?.canPromote !== true)
    return `the image of ${chosen.name} cannot fail over in place: ${askForStore}`;
  if (memberDamage(observation, chosen.ordinal))
    return `${chosen.name} has damaged data: name an intact member, or salvage its volume`;
  if (claimAt(observation, chosen.ordinal)?.terminating !== false)
    return `the PVC of ${chosen.name} would disappear with its pod: name another member, or ${askForStore}`;
  const newer = usableSurvivors(observation).find(({ process }) => isAhead(process, chosen.process));
  return newer && `${newer.name} has writes that ${chosen.name} lacks: name that member`;
}

/** Lists the members that could be promoted on their volumes, the most advanced one first. */
export function usableSurvivors(observation: Observation): readonly Survivor[] {
  return survivors(observation).filter(
    ({ ordinal }) => !memberDamage(observation, ordinal) && claimAt(observation, ordinal)?.terminating === false,
  );
}

/**
 * Begins a failover in place. The next most advanced intact member's volume stays as the old copy. Without such a member,
 * any other volume that may have data does.
 */
export function beginPromotion(observation: Observation, { name, ordinal, process }: Survivor): Decision {
  const others = observation.claims.filter((claim) => !claim.terminating && mayHaveData(observation, claim));
  const undamaged = others.filter((claim) => !memberDamage(observation, claim.ordinal));
  const kept = [...usableSurvivors(observation), ...undamaged, ...others].find((other) => other.ordinal !== ordinal);
  const message = `promoting ${name} on its volume, with revision ${String(process.revision)} and the rest of its log: stopping all pods first`;
  const promotion = { ordinal, ...(kept && { keptOrdinal: kept.ordinal }) };
  return act(
    { kind: "BeginReplacement", promotion },
    "Recovering",
    message,
    operationFor(observation, "Bootstrap", name),
  );
}

/**
 * Has the seed's pod build the new cluster beside its member's data. Returns undefined once that is ready for the permit,
 * or has had it. Until then nothing is lost, and the request can be withdrawn.
 */
export function prepareSeed(observation: Observation, pod: Pod): Decision | undefined {
  const { inPlaceRestore, recorded } = observation;
  const { name, uid, ordinal, process } = pod;
  if (!inPlaceRestore?.inProgress?.promotion || process.kind !== "Waiting") return undefined;
  const { promotion, memberId, former, volume } = process;
  if (promotion?.state === "Prepared" || (recorded.seed && volume !== "Foreign" && volume !== "Empty"))
    return undefined;
  const operation = bootstrapOperation(observation);
  const message = `${name} is building the new cluster beside its data`;
  if (promotion?.state === "Running") return wait("Recovering", message, RETRY_MS.memberProcess, operation);
  const { formerClusterId: clusterId } = inPlaceRestore.inProgress;
  if (!promotion && memberId !== undefined && former && former.clusterId === clusterId)
    return act(
      { kind: "PromoteVolume", pod: name, podUid: uid, memberId, clusterId },
      "Recovering",
      message,
      operation,
    );
  const cause = promotion?.error ?? unhealthyPodMessage(observation, ordinal);
  const retry = promotion ? `run "kubectl delete pod ${name}" to try again, or ` : "";
  const remedy = `${retry}remove spec.recovery, and then name another member`;
  return wait("RecoveryBlocked", `${name} cannot be promoted (${cause}): ${remedy}`, RETRY_MS.pod, operation);
}

/**
 * Deletes the standby's other claims once the promoted member serves, except for the old copy. Their pods keep them until
 * the ordinary repair restarts those, which it does after the failover has ended.
 */
export function finishPromotion(observation: Observation, { ordinal: seed, keptOrdinal }: Promotion): Decision {
  const operation = bootstrapOperation(observation);
  const former = observation.claims.filter(
    (other) => mayHaveData(observation, other) && other.ordinal !== seed && other.ordinal !== keptOrdinal,
  );
  const claim = former.find(({ terminating }) => !terminating);
  if (!claim) return act({ kind: "EndReplacement" }, "Recovering", "the promoted member serves", operation);
  const message = `deleting ${claimName(observation.cluster.name, claim.ordinal)}, which has the standby's data`;
  return act({ kind: "DeleteClaim", ordinal: claim.ordinal, uid: claim.uid }, "Recovering", message, operation);
}

function mayHaveData(observation: Observation, { ordinal, isOwned, unbound }: Claim): boolean {
  const pod = podAt(observation, ordinal);
  return isOwned && !unbound && !(pod && hasFreshVolume(pod));
}
