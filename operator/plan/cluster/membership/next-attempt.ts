import { operation } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import type { Operation } from "../operation.ts";

/** Returns the operation for adding a new learner. If the operation already had a learner, `attempt` goes up by one. */
export function nextAttempt(observation: Observation, type: "ScaleUp" | "Replace", target: string): Operation {
  const { phase, attempt, startedMs, memberId } = operation(observation, type, target);
  return { type, phase, target, startedMs, attempt: memberId === undefined ? attempt : attempt + 1 };
}
