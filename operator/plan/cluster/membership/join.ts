import { podName } from "../../../types/names.ts";
import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { leave } from "./leave.ts";
import { unhealthyPodMessage, hasFreshVolume, podAt } from "../member-pod.ts";
import { nodeProblem } from "../node-problem.ts";
import { joinOperationType, nextAttempt } from "./joining.ts";
import { type QuorateObservation, keepsQuorumWithOneMore } from "../quorum.ts";
import { earlierCopies, ordinalLimit } from "../storage/kept-copies.ts";

/**
 * How long a renewal waits for a pod to start on its new volume before the renewal is reported as blocked. A renewal
 * removes a member and adds it again on a new volume.
 */
const NEW_VOLUME_LIMIT_MS = 300_000;

const REASONS = { ScaleUp: "ScalingUp", Renew: "RenewingVolume" } as const;

/**
 * Plans the addition of a member, for a scale-up or a renewal. It adds a learner for the lowest desired ordinal that
 * has no member and whose pod is waiting to join.
 */
export function join(observation: QuorateObservation): Decision | undefined {
  const missing = missingOrdinals(observation);
  const [lowest] = missing;
  if (lowest === undefined) return undefined;
  const ordinal = missing.find((candidate) => isPodWaitingToJoin(observation, candidate));
  if (ordinal === undefined) return waitForPod(observation, lowest);
  const name = podName(observation.cluster.name, ordinal);
  const type = joinOperationType(observation, name);
  if (!keepsQuorumWithOneMore(observation)) {
    const message = `${name} cannot join yet: with one more voter, the healthy voters would not be a majority`;
    // The obstacle may be a dead voter that is due to be removed anyway.
    return (
      leave(observation) ?? wait("MembershipBlocked", message, RETRY_MS.pod, operationFor(observation, type, name))
    );
  }
  const message = `adding ${name} as a learner`;
  return act({ kind: "AddLearner", ordinal }, REASONS[type], message, nextAttempt(observation, type, name));
}

function missingOrdinals(observation: QuorateObservation): readonly number[] {
  const taken = new Set([...observation.members, ...earlierCopies(observation)].map(({ ordinal }) => ordinal));
  const ordinals = Array.from({ length: ordinalLimit(observation) }, (_, ordinal) => ordinal);
  return ordinals.filter((ordinal) => !taken.has(ordinal));
}

function isPodWaitingToJoin(observation: QuorateObservation, ordinal: number): boolean {
  const pod = podAt(observation, ordinal);
  return pod !== undefined && !pod.terminating && hasFreshVolume(pod);
}

function waitForPod(observation: QuorateObservation, ordinal: number): Decision {
  const process = podAt(observation, ordinal)?.process;
  const isForeign = process?.kind === "Waiting" && process.volume === "Foreign";
  const name = podName(observation.cluster.name, ordinal);
  const type = joinOperationType(observation, name);
  const [joining, problem] = [operationFor(observation, type, name), unhealthyPodMessage(observation, ordinal)];
  if (isForeign) return wait("ForeignVolume", problem, RETRY_MS.manualFix, joining);
  if (type === "Renew" && nodeProblem(observation, ordinal)?.reason === "NodeUnreachable")
    return wait("RenewalBlocked", `the cluster is one member short, because ${problem}`, RETRY_MS.pod, joining);
  if (type === "Renew" && observation.nowMs - joining.startedMs >= NEW_VOLUME_LIMIT_MS) {
    const message = `the cluster is one member short, because ${problem}: fix the cause, or revert the spec`;
    return wait("RenewalBlocked", message, RETRY_MS.pod, joining);
  }
  return wait(REASONS[type], problem, RETRY_MS.pod, joining);
}
