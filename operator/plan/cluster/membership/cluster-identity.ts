import { RETRY_MS, wait, act } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import { clusterIdOf } from "../member-pod.ts";
import { seedingOperation } from "../seeding/seed.ts";

/**
 * Returns a decision to wait if the pods report different cluster IDs, or an ID other than the one in the status. Two
 * clusters exist in that case. A user has to resolve the conflict, because any step might damage the cluster that holds
 * the real data.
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

/** Records the ID that a member reports, if the cluster has none yet. */
export function recordClusterId(observation: Observation): Decision | undefined {
  if (observation.recorded.clusterId !== undefined) return undefined;
  for (const pod of observation.pods) {
    const clusterId = clusterIdOf(pod);
    if (clusterId === undefined) continue;
    const message = `${pod.name} is running with cluster ID ${clusterId}`;
    return act({ kind: "LatchCluster", clusterId }, "Bootstrapping", message, seedingOperation(observation));
  }
  return undefined;
}
