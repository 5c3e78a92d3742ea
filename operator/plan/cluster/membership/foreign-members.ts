import { podName } from "../../../types/names.ts";
import { RETRY_MS, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import type { Member } from "../observation.ts";
import type { QuorateObservation } from "../quorum.ts";
import { voters } from "../quorum.ts";

/**
 * Waits while the cluster has a foreign learner or is in a joint configuration. A foreign member is one that is not a
 * pod of this cluster, so the operator did not add it. No other membership change may begin in either case.
 */
export function foreignChanges(observation: QuorateObservation): Decision | undefined {
  const { members, recorded, cluster } = observation;
  const learner = members.find(({ ordinal, isLearner }) => ordinal === undefined && isLearner);
  if (learner) return blockOnForeignMember(observation, learner);
  const ordinals = voters(observation).map((voter) => voter.ordinal);
  const shared = ordinals.find((ordinal, index) => ordinal !== undefined && ordinals.indexOf(ordinal) !== index);
  if (shared === undefined) return undefined;
  const message = `waiting for the cluster to leave the joint configuration that replaces ${podName(cluster.name, shared)}`;
  return wait("ReplacingMember", message, RETRY_MS.memberProcess, recorded.operation);
}

/**
 * Waits while the cluster has a voter that is not one of its pods. Repairs still run, because the planner tries them
 * first. No change that could break the quorum begins, because the operator cannot check that voter's health.
 */
export function foreignMembers(observation: QuorateObservation): Decision | undefined {
  const unmanaged = observation.members.find(({ ordinal }) => ordinal === undefined);
  return unmanaged && blockOnForeignMember(observation, unmanaged);
}

function blockOnForeignMember({ recorded, cluster }: QuorateObservation, { id, name }: Member): Decision {
  const message = `member ${id} (${name === "" ? "unnamed" : name}) was not added by the operator, and its peer URL matches no pod of StatefulSet ${cluster.name}: remove it with etcdctl member remove`;
  return wait("ForeignMember", message, RETRY_MS.manualFix, recorded.operation);
}
