import { firstOrdinalWithout } from "../../../types/cluster/ordinal-limit.ts";
import { podName } from "../../../types/names.ts";
import { operationFor } from "../make-decision.ts";
import { claimAt, faultsOf, podAt } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { keptCopies } from "../storage/kept-copies.ts";

/** Returns the ordinal of the seed. Until a replacement has chosen one, that is the first without a kept copy. */
export function seedOrdinal(observation: Observation): number {
  const { replacement, restoreRequest } = observation;
  if (!replacement && !restoreRequest) return 0;
  return replacement?.ordinal ?? firstOrdinalWithout(keptCopies(observation).map(({ ordinal }) => ordinal));
}

/** Returns the operation of a seeding, whatever its data comes from. */
export function seedingOperation(observation: Observation): Operation {
  return operationFor(observation, "Bootstrap", podName(observation.cluster.name, seedOrdinal(observation)));
}

/** Checks whether the seed may have used its permit. If so, its volume may hold the cluster. */
export function hasSeedStarted(observation: Observation): boolean {
  const { seeding, replacement } = observation;
  if (seeding?.permit?.started) return true;
  const pod = podAt(observation, seedOrdinal(observation));
  const isRestored = claimAt(observation, seedOrdinal(observation))?.isRestored === true;
  // The seed may have started while its pod was unreachable, and may still be running.
  if (seeding?.permit && isRestored && pod?.unresponsiveSinceMs !== undefined && !pod.isForFormerData) return true;
  if (replacement && !isRestored) return false;
  const process = pod?.process;
  return process?.kind === "Starting" || (process?.kind === "Waiting" && process.volume !== "Empty");
}

/** Checks whether a seed that has started has lost its data, or refuses to start on it. */
export function isSeedLost(observation: Observation): boolean {
  const [pod, claim] = [podAt(observation, seedOrdinal(observation)), claimAt(observation, seedOrdinal(observation))];
  if (observation.replacement?.source === "Snapshot" && claim?.isRestored !== true) return true;
  const volume = pod?.process.kind === "Waiting" ? pod.process.volume : undefined;
  return volume === "Empty" || volume === "Lost" || faultsOf(pod).refusesToStart === true;
}

/**
 * Returns the seed's pod if its permit can be taken back. A site with a partner needs that, because a canceled request would
 * otherwise make a second primary at the next cut of the link. A promotion needs it to try another volume.
 */
export function revocablePod(observation: Observation): Pod | undefined {
  const { partner, replacement } = observation;
  const pod = podAt(observation, seedOrdinal(observation));
  const isWaiting = pod?.process.kind === "Waiting" && pod.process.volume === "Empty";
  return isWaiting && replacement?.wayBack && (partner || replacement.source === "Volume") ? pod : undefined;
}
