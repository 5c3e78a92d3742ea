import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import type { StepContext } from "./step-executor.ts";

/**
 * Writes a cluster's status, with the resourceVersion that the decision was based on as a precondition. If the
 * object has changed since, the write fails with Conflict and the rest of the step does not run. Returns the context
 * with the written cluster.
 */
export async function recordStatus(context: StepContext, status: EtcdClusterStatus): Promise<StepContext> {
  const { client, informers } = context.dependencies;
  return { ...context, cluster: await patchStatus(client, clusterKind, context.cluster, status, informers.clusters) };
}

/** Changes the status in the same way, as the last action of a step. */
export async function writeStatus(
  context: StepContext,
  change: (status: EtcdClusterStatus) => EtcdClusterStatus,
): Promise<void> {
  await recordStatus(context, change(context.cluster.status ?? {}));
}
