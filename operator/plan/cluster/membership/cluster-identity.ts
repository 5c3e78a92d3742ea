import { RETRY_MS, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";

/**
 * Checks that all pods report the same cluster id, the one recorded in the status. If they do not, two clusters exist.
 * The operator then waits for a person, because any step might damage the one that holds the real data.
 */
export function clusterIdentity({ pods, latched }: Observation): Decision | undefined {
  const running = pods.flatMap(({ name, process }) =>
    "clusterId" in process ? [{ name, id: process.clusterId }] : [],
  );
  const ours = latched.clusterId ?? running[0]?.id;
  const stranger = running.find(({ id }) => id !== ours);
  if (ours === undefined || !stranger) return undefined;
  const message = `${stranger.name} belongs to cluster ${stranger.id}, but this is cluster ${ours}: the operator makes no changes until you determine which cluster holds the data`;
  return wait("ClusterIDMismatch", message, RETRY_MS.person, latched.operation);
}
