import type { HexId } from "../../../types/hex-id.ts";
import { podName } from "../../../types/names.ts";
import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { memberDamage } from "../member-damage.ts";
import { podAt } from "../member-pod.ts";
import { moveLeader } from "./move-leader.ts";
import { type QuorateObservation, keepsQuorumWithout, voters } from "../quorum.ts";

/** Time for kube-proxy and load balancers to notice that a pod has left the Service, and for its requests to finish. */
const DRAIN_MS = 5000;

/**
 * Plans a scale-down, which removes the voters beyond the desired size, highest ordinal first. If removing the highest
 * would break the quorum, an unhealthy voter with a lower ordinal may be removed first. A leader transfers leadership
 * before it is removed.
 */
export function leave(observation: QuorateObservation): Decision | undefined {
  const { cluster } = observation;
  const excessVoters = voters(observation)
    .flatMap(({ id, ordinal }) => (ordinal !== undefined && ordinal >= cluster.desired ? [{ id, ordinal }] : []))
    .toSorted((a, b) => b.ordinal - a.ordinal);
  const [highest] = excessVoters;
  if (!highest) return undefined;
  const voterToRemove = excessVoters.find(({ id }) => keepsQuorumWithout(observation, id));
  const name = podName(observation.cluster.name, (voterToRemove ?? highest).ordinal);
  const leaving = operationFor(observation, "ScaleDown", name);
  if (!voterToRemove) {
    const message = `cannot remove ${name} yet: without it, the healthy voters would not be a majority`;
    return wait("MembershipBlocked", message, RETRY_MS.pod, leaving);
  }
  if (isLastIntactCopy(observation, voterToRemove.id)) {
    const message = `cannot remove ${name}: the data of every remaining member is damaged`;
    return wait("MembershipBlocked", message, RETRY_MS.pod, leaving);
  }
  const transfer = moveLeader(observation, voterToRemove.id, "ScalingDown", leaving);
  if (transfer) return transfer;
  if (isDraining(observation, voterToRemove.ordinal))
    return wait(
      "ScalingDown",
      `${name} has left the Service; waiting for its clients to move`,
      RETRY_MS.memberProcess,
      leaving,
    );
  const step = { kind: "RemoveMember", memberId: voterToRemove.id, ordinal: voterToRemove.ordinal } as const;
  return act(step, "ScalingDown", `removing ${name} from the cluster`, { ...leaving, memberId: voterToRemove.id });
}

/** Checks whether the voter is the only one without known damage. */
function isLastIntactCopy(observation: QuorateObservation, id: HexId): boolean {
  const intact = voters(observation).filter(({ ordinal }) => !memberDamage(observation, ordinal));
  return intact.length === 1 && intact[0]?.id === id && voters(observation).length > 1;
}

/** Checks whether the pod left the client Service less than `DRAIN_MS` ago. */
export function isDraining(observation: QuorateObservation, ordinal: number): boolean {
  const { leftServiceMs = -Infinity } = podAt(observation, ordinal) ?? {};
  return Math.abs(observation.nowMs - leftServiceMs) < DRAIN_MS;
}
