import { operationFor } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import type { Operation } from "../operation.ts";

/**
 * Returns the type of the operation that adds a member for this pod. The type is Renew if the pod's member was removed
 * to replace its volume (a renewal), and ScaleUp otherwise.
 */
export function joinOperationType({ recorded }: Observation, pod: string): "Renew" | "ScaleUp" {
  return recorded.operation?.type === "Renew" && recorded.operation.target === pod ? "Renew" : "ScaleUp";
}

/** Returns the operation for adding a new learner. If the operation already had a learner, `attempt` is incremented. */
export function nextAttempt(
  observation: Observation,
  type: "ScaleUp" | "Renew" | "Replace",
  target: string,
): Operation {
  const { phase, attempt, startedMs, memberId, podUid } = operationFor(observation, type, target);
  // A renewal starts with `memberId` set to the removed member, so only `podUid` shows that it had a learner.
  const hadLearner = (type === "Renew" ? podUid : memberId) !== undefined;
  return { type, phase, target, startedMs, attempt: hadLearner ? attempt + 1 : attempt };
}
