import { patchStatus } from "../../../kube/patch-status.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";

/**
 * Writes part of a cluster's status, with the resourceVersion that the decision was based on as a precondition. If the
 * object has changed since, the write fails with Conflict and the rest of the step does not run.
 */
export function recordStatus(
  { client, informers }: ControllerDependencies,
  cluster: EtcdCluster,
  fields: Partial<EtcdClusterStatus>,
): Promise<EtcdCluster> {
  return patchStatus(client, clusterKind, cluster, { ...cluster.status, ...fields }, informers.clusters);
}
