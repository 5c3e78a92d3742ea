import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import type { StepContext } from "./step-executor.ts";

/**
 * Changes a cluster's status, with the resourceVersion that the decision was based on as a precondition. If the
 * object has changed since, the write fails with Conflict and the rest of the step does not run.
 */
export async function writeStatus(
  { dependencies: { client, informers }, cluster }: StepContext,
  change: (status: EtcdClusterStatus) => EtcdClusterStatus,
): Promise<void> {
  await patchStatus(client, clusterKind, cluster, change(cluster.status ?? {}), informers.clusters);
}

/** Sets some fields of the status under the same precondition, and returns the context with the written cluster. */
export async function recordStatus(context: StepContext, fields: Partial<EtcdClusterStatus>): Promise<StepContext> {
  const { dependencies, cluster } = context;
  const status = { ...cluster.status, ...fields };
  return {
    ...context,
    cluster: await patchStatus(dependencies.client, clusterKind, cluster, status, dependencies.informers.clusters),
  };
}
