import { podName } from "../../../types/names.ts";
import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { discardObstacle } from "../known-damage.ts";
import { memberDamage } from "../member-damage.ts";
import { podAt } from "../member-pod.ts";
import { moveLeader } from "./move-leader.ts";
import type { Member } from "../observation.ts";
import { type QuorateObservation, keepsQuorumWithout, voters } from "../quorum.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { ordinalLimit } from "../storage/kept-copies.ts";

/** Time for kube-proxy and load balancers to notice that a pod has left the Service, and for its requests to finish. */
const DRAIN_MS = 5000;

/**
 * Plans a scale-down, which removes the voters beyond the desired size: damaged ones first, and then the highest
 * ordinal. If that removal would break the quorum, an unhealthy voter with a lower ordinal may be removed first. A
 * leader transfers leadership before it is removed.
 */
export function leave(observation: QuorateObservation): Decision | undefined {
  const rank = ({ ordinal }: Member): number => (memberDamage(observation, ordinal) ? 0 : 1);
  const excessVoters = voters(observation)
    .flatMap(({ ordinal, ...voter }) =>
      ordinal !== undefined && ordinal >= ordinalLimit(observation) ? [{ ...voter, ordinal }] : [],
    )
    .toSorted((a, b) => rank(a) - rank(b) || b.ordinal - a.ordinal);
  const [highest] = excessVoters;
  if (!highest) return undefined;
  const removable = excessVoters.filter(({ id }) => keepsQuorumWithout(observation, id));
  const voterToRemove = removable.find((voter) => discardObstacle(observation, voter) === undefined) ?? removable[0];
  const name = podName(observation.cluster.name, (voterToRemove ?? highest).ordinal);
  const leaving = operationFor(observation, "ScaleDown", name);
  if (!voterToRemove) {
    const result = dependsOnPartner(observation)
      ? "the standby would have no healthy member"
      : "the healthy voters would not be a majority";
    const message = `cannot remove ${name} yet: without it, ${result}`;
    return wait("MembershipBlocked", message, RETRY_MS.pod, leaving);
  }
  const obstacle = discardObstacle(observation, voterToRemove);
  if (obstacle !== undefined)
    return wait("MembershipBlocked", `cannot remove ${name}, because ${obstacle}`, RETRY_MS.pod, leaving);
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

/** Checks whether the pod left the client Service less than `DRAIN_MS` ago. */
export function isDraining(observation: QuorateObservation, ordinal: number): boolean {
  const { leftServiceMs = -Infinity } = podAt(observation, ordinal) ?? {};
  return Math.abs(observation.nowMs - leftServiceMs) < DRAIN_MS;
}
