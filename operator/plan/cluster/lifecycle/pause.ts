import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";

/**
 * Returns a decision to do nothing while `spec.paused` is set. The status is still updated, and `status.operation` is
 * preserved.
 */
export function pause({ recorded }: Observation): Decision {
  return {
    step: { kind: "None" },
    reason: "Paused",
    message: "spec.paused is true: the operator makes no changes until it is false",
    ...(recorded.operation && { operation: recorded.operation }),
  };
}
