import { readRecord } from "../../resources/storage/claim-record.ts";
import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { memberObjectName } from "../../types/names.ts";
import type { StoredStatefulSet, ClusterObjects } from "./cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { hasObject } from "./object-names.ts";

/**
 * Checks whether a cluster's members get a NetworkPolicy if the spec leaves that unset. New clusters do, and a cluster
 * that has had a policy keeps it. Other clusters do not, so that an operator upgrade cuts off none of their clients. An
 * existing policy counts as well as `status.restricted`, because an older release may have dropped that field.
 */
export function hasDefaultNetworkPolicy(
  { informers }: ControllerDependencies,
  cluster: EtcdCluster,
  set: StoredStatefulSet | undefined,
  claims: ClusterObjects["claims"] = [],
): boolean {
  const { metadata, status } = cluster;
  // A cluster never bootstraps while the claims of a deleted one exist. It will adopt them, and inherit that cluster's
  // clients.
  const retainedClaims = claims.flatMap(({ claim }) => (claim.metadata.deletionTimestamp === undefined ? [claim] : []));
  const isNew = set === undefined && !wasBootstrapped(cluster) && readRecord(retainedClaims).isRestricted !== false;
  return (
    isNew ||
    status?.restricted === true ||
    hasObject(cluster, informers.networkPolicies, memberObjectName(metadata.name))
  );
}
