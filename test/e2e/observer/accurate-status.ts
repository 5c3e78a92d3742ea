import { formatElapsed, type Observation } from "./observation.ts";

/** The operator may take so long to notice. */
const DETECTION_LIMIT_MS = 10_000;

/**
 * I7: the status does not say Available=True while linearizable reads have failed for more than ten seconds, and it is
 * never about a generation that the spec has not reached.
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
    // The wait for a first member is no outage: a restore may take long, and the operator may be the first to read.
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
