import { formatElapsed, type Observation } from "./observation.ts";

/** The maximum time that the operator may take to detect an outage. */
const DETECTION_LIMIT_MS = 10_000;

/**
 * Checks invariant I7: the status does not report Available=True after linearizable reads have failed for more than ten
 * seconds, and its observedGeneration never exceeds the object's generation. Returns the violations.
 */
export function accurateStatus(
  observations: readonly Observation[],
  detectionLimitMs: number = DETECTION_LIMIT_MS,
): readonly string[] {
  const violations: string[] = [];
  let failingSince: Observation | undefined;
  let isReported = false;
  for (const observation of observations) {
    const elapsed = formatElapsed(observation, observations[0]);
    if (observation.observedGeneration !== undefined && observation.observedGeneration > observation.generation)
      violations.push(
        `${elapsed}: observedGeneration ${String(observation.observedGeneration)} is beyond generation ${String(observation.generation)}`,
      );
    // Waiting for the first member is not an outage. A restore may take a long time, and the operator may complete a
    // read before the observer does.
    const isBootstrapping = observation.recordedClusterId === undefined && !observation.isAvailable;
    if (observation.isReadable || isBootstrapping) [failingSince, isReported] = [undefined, false];
    else failingSince ??= observation;
    if (!failingSince || isReported || !observation.isAvailable) continue;
    const failedMs = observation.atMs - failingSince.atMs;
    if (failedMs <= detectionLimitMs) continue;
    isReported = true;
    violations.push(
      `${elapsed}: Available is True although no read has succeeded for ${(failedMs / 1000).toFixed(1)} s`,
    );
  }
  return violations;
}
