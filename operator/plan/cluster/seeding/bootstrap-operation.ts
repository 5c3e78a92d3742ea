import { podName } from "../../../types/names.ts";
import { operationFor } from "../make-decision.ts";
import { seedOrdinal } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import type { Operation } from "../operation.ts";

/** Returns the operation that starts a cluster's first member, whatever its data comes from. */
export function bootstrapOperation(observation: Observation): Operation {
  return operationFor(observation, "Bootstrap", podName(observation.cluster.name, seedOrdinal(observation)));
}
