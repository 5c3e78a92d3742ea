import { formatElapsed, type Observation } from "./observation.ts";

/**
 * Checks invariant I4: the members' responses, the member list and the status only ever contain one cluster ID. Returns
 * the violations.
 */
export function oneClusterId(observations: readonly Observation[]): readonly string[] {
  const firstOccurrenceById = new Map<string, string>();
  for (const observation of observations) {
    const elapsed = formatElapsed(observation, observations[0]);
    const record = (id: string | undefined, source: string): void => {
      if (id !== undefined && !firstOccurrenceById.has(id))
        firstOccurrenceById.set(id, `${id} (${source} at ${elapsed})`);
    };
    for (const { name, process } of observation.pods) record(process?.clusterId, name);
    record(observation.listedClusterId, "the member list");
    record(observation.recordedClusterId, "status.clusterID");
  }
  return firstOccurrenceById.size > 1
    ? [`there are ${String(firstOccurrenceById.size)} cluster ids: ${[...firstOccurrenceById.values()].join(", ")}`]
    : [];
}
