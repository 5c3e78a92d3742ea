import { readRecord } from "../../resources/storage/claim-record.ts";
import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { memberObjectName } from "../../types/names.ts";
import type { StoredStatefulSet, ClusterObjects } from "./cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { hasObject } from "./object-names.ts";

/**
 * Checks whether a cluster's members get a NetworkPolicy when the spec does not configure one. New clusters get a
 * policy, and a cluster that has had a policy keeps it. Other clusters get none, so that an operator upgrade does not
 * cut off their clients.
 *
 * Both `status.restricted` and an existing policy show that a cluster has had one, because a stored status may lack
 * that field.
 */
export function hasDefaultNetworkPolicy(
  { informers }: ControllerDependencies,
  cluster: EtcdCluster,
  set: StoredStatefulSet | undefined,
  claims: ClusterObjects["claims"] = [],
): boolean {
  const { metadata, status } = cluster;
  // A cluster never bootstraps while the claims of a deleted cluster exist. It will adopt those claims and inherit the
  // deleted cluster's clients, so the setting recorded on the claims applies.
  const retainedClaims = claims.flatMap(({ claim }) => (claim.metadata.deletionTimestamp === undefined ? [claim] : []));
  const isNew = set === undefined && !wasBootstrapped(cluster) && readRecord(retainedClaims).isRestricted !== false;
  return (
    isNew ||
    status?.restricted === true ||
    hasObject(cluster, informers.networkPolicies, memberObjectName(metadata.name))
  );
}
