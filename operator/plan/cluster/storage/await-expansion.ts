import { claimName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import type { Expansion } from "./claim-state.ts";

/** How long an expansion may show no progress before it is reported as stalled. */
const STALLED_AFTER_MS = 300_000;

/**
 * Reports the volumes that are smaller than the spec requests. Only the storage provider can finish an expansion, and
 * it may never do so. The decision therefore has no step, and does not block defragmentation.
 */
export function awaitExpansion(observation: Observation, claims = observation.claims): Decision | undefined {
  const unfinished = claims.flatMap(({ ordinal, isOwned, terminating, capacity = "", expansion }) => {
    return expansion && isOwned && !terminating ? [{ ordinal, capacity, expansion }] : [];
  });
  if (unfinished.length === 0) return undefined;
  const states = unfinished.map(({ ordinal, capacity, expansion: { desiredSize, report } }) => {
    const state = `PVC ${claimName(observation.cluster.name, ordinal)} has ${capacity} of ${desiredSize}`;
    return report === undefined ? state : `${state} (${report})`;
  });
  const step = { kind: "None" } as const;
  return unfinished.some(({ expansion }) => isStalled(observation, expansion))
    ? { step, reason: "ExpansionStalled", message: `the volume expansion has stalled: ${states.join("; ")}` }
    : { step, reason: "ExpandingVolumes", message: `waiting for the volumes to expand: ${states.join("; ")}` };
}

/**
 * Checks whether an expansion has failed or timed out. A request that the operator did not make has no timestamp, so
 * the time at which the cluster stopped being Ready is used instead.
 */
function isStalled({ nowMs, recorded }: Observation, { stage, sinceMs = 0 }: Expansion): boolean {
  if (stage === "Unrequested") return false;
  return stage === "Failed" || nowMs - Math.max(sinceMs, recorded.unreadySinceMs ?? nowMs) >= STALLED_AFTER_MS;
}
