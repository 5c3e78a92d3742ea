import { corruptMembers } from "../../../types/cluster/corrupt-alarm.ts";
import type { HexId } from "../../../types/hex-id.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { isPassive } from "../make-decision.ts";

/** The ID in an alarm if the leader could not tell which member's data is wrong. */
const UNKNOWN_MEMBER: HexId = "0";

/**
 * Disarms a CORRUPT alarm whose member has left the cluster. The alarm is part of the data, so it outlasts a removal and
 * a restore, and the remaining members would refuse every request. They fail their health checks meanwhile,
 * so this rule needs only the member list. The status keeps the reason and the message of `decision`.
 */
export function disarmFormerAlarm(observation: Observation, decision: Decision): Decision {
  const { members, pods, partner, recorded, replacement } = observation;
  if (!members || !isPassive(decision) || dependsOnPartner(observation)) return decision;
  const current = new Set([...members.map(({ id }) => id), ...(partner?.pods.map(({ memberId }) => memberId) ?? [])]);
  const isFormer = (id: HexId): boolean => (id === UNKNOWN_MEMBER ? replacement !== undefined : !current.has(id));
  for (const { ordinal, process } of pods) {
    if (process.kind !== "Running" || process.isLearner || process.clusterId !== recorded.clusterId) continue;
    const memberId = corruptMembers(process).find(isFormer);
    if (memberId !== undefined) return { ...decision, step: { kind: "DisarmCorrupt", memberId, ordinal } };
  }
  return decision;
}
