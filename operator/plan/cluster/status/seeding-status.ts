import { canRollBack, type Seeding } from "../../../types/cluster/seeding-schema.ts";
import { truncateMessage } from "../../backup/status-message.ts";
import { notSavedProblem } from "../../restore/replaced-data.ts";
import type { Decision } from "../decision.ts";
import { unhealthyPodMessage } from "../member-pod.ts";
import { activeMode } from "../mode.ts";
import type { Observation } from "../observation.ts";
import { volumeRows } from "../seeding/replaced-volumes.ts";
import { seedOrdinal } from "../seeding/seed.ts";

/** How long the cluster may be stopped before a restore that waits for a node rolls back. */
const STOPPED_LIMIT_MS = 300_000;

/** Computes `status.seeding`. A permit stays on record until the cluster has an ID, even if the spec has changed. */
export function seedingStatus(observation: Observation, decision: Decision): Seeding | undefined {
  const { seeding, replacement, recorded } = observation;
  const mode = activeMode(observation);
  if (mode.kind !== "Seeding") return seeding?.permit && recorded.clusterId === undefined ? seeding : undefined;
  const { failure: _previous, ...record } = { ...seeding, ...mode.seeding };
  const failure = restoreFailure(observation, record.phase, decision);
  return {
    ...record,
    ...(record.permit && record.phase === "Serve" && { permit: { ...record.permit, started: true } }),
    ...(replacement && { volumes: volumeRows(observation) }),
    ...(failure && { failure: { ...failure, message: truncateMessage(failure.message) } }),
  };
}

function restoreFailure(observation: Observation, phase: Seeding["phase"], decision: Decision): Seeding["failure"] {
  const { replacement, nowMs } = observation;
  if (replacement?.cause !== "Restore") return undefined;
  if (phase === "Lost")
    return { reason: "SeedLost", message: unhealthyPodMessage(observation, seedOrdinal(observation)) };
  if (!canRollBack(replacement)) return undefined;
  // Once the seed's volume is chosen, the cluster keeps each other volume that gets no snapshot.
  const failed = replacement.snapshots.find(({ fromVolume, state }) => fromVolume && state === "Failed");
  if (failed && replacement.ordinal === undefined) return notSavedProblem(failed);
  const isOverdue = nowMs - Date.parse(replacement.request.startedAt) >= STOPPED_LIMIT_MS;
  return decision.reason === "RestoreBlocked" && isOverdue
    ? { reason: "NodeUnavailable", message: decision.message }
    : undefined;
}
