import type { Decision } from "../decision.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import { currentLeader, isHealthy, podAt } from "../member-pod.ts";
import { dependsOnPartner, partnerPrimary } from "../partner/observed-partner.ts";
import { beginPromotion, usableSurvivors } from "../partner/promote-volume.ts";
import { overriddenSuccessor } from "../partner/successor.ts";
import { hasQuorum, majority, voters } from "../quorum.ts";

/**
 * Makes the revision jump in a site that has started again through `spec.ignoreSuccessor`, by promoting one member on its
 * volume. The members serve until they stop, so all but a bare majority stop first. Each remaining one then has every
 * write that is acknowledged later, and the leader has the earlier ones too.
 *
 * The ordinary rules start the members, and repair them while a pod of that majority is not fit.
 */
export function outrunSuccessor(observation: Observation): Decision | undefined {
  const { statefulSet, pods, recorded, cluster } = observation;
  if (overriddenSuccessor(observation) === undefined || partnerPrimary(observation)) return undefined;
  if (cluster.desired === 0 || dependsOnPartner(observation) || !hasQuorum(observation)) return undefined;
  const all = voters(observation).toSorted((a, b) => (a.ordinal ?? Infinity) - (b.ordinal ?? Infinity));
  const staying = all.slice(0, majority(all.length));
  const usable = usableSurvivors(observation).map(({ ordinal }) => ordinal);
  const isFit = staying.every((voter) => isHealthy(observation, voter) && usable.includes(voter.ordinal ?? -1));
  if (!isFit || all.some(({ ordinal }) => ordinal === undefined)) return undefined;
  const replicas = (staying.at(-1)?.ordinal ?? 0) + 1;
  const message = "stopping all but a majority of the members, so that the revision can jump above the successor's";
  if ((statefulSet?.replicas ?? 0) > replicas)
    return act({ kind: "ScaleStatefulSet", replicas }, "Recovering", message, recorded.operation);
  const leader = podAt(observation, currentLeader(observation)?.ordinal);
  if (!leader || pods.some(({ ordinal }) => ordinal >= replicas))
    return wait("Recovering", message, RETRY_MS.memberProcess, recorded.operation);
  return beginPromotion(observation, leader);
}
