import { RETRY_MS, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";

/**
 * Checks that all pods report the same cluster ID, the one recorded in the status. If they do not, two clusters exist.
 * The operator then waits for a person, because any step might damage the one that holds the real data.
 */
export function blockOnClusterIdMismatch({ pods, recorded }: Observation): Decision | undefined {
  const running = pods.flatMap(({ name, process }) =>
    "clusterId" in process ? [{ name, id: process.clusterId }] : [],
  );
  const expectedId = recorded.clusterId ?? running[0]?.id;
  const mismatch = running.find(({ id }) => id !== expectedId);
  if (expectedId === undefined || !mismatch) return undefined;
  const message = `${mismatch.name} belongs to cluster ${mismatch.id}, but this is cluster ${expectedId}: the operator makes no changes until you determine which cluster holds the data`;
  return wait("ClusterIDMismatch", message, RETRY_MS.manualFix, recorded.operation);
}
