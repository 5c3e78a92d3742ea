import { operationFor } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import type { Operation } from "../operation.ts";

/**
 * Returns the type of operation under which a pod without a member joins: the renewal of its volume, or else a
 * scale-up.
 */
export function joinOperationType({ recorded }: Observation, pod: string): "Renew" | "ScaleUp" {
  return recorded.operation?.type === "Renew" && recorded.operation.target === pod ? "Renew" : "ScaleUp";
}

/** Returns the operation for adding a new learner. If the operation already had a learner, `attempt` goes up by one. */
export function nextAttempt(
  observation: Observation,
  type: "ScaleUp" | "Renew" | "Replace",
  target: string,
): Operation {
  const { phase, attempt, startedMs, memberId, podUid } = operationFor(observation, type, target);
  // A renewal begins with the ID of the member that left.
  const hadLearner = (type === "Renew" ? podUid : memberId) !== undefined;
  return { type, phase, target, startedMs, attempt: hadLearner ? attempt + 1 : attempt };
}
