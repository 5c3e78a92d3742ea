import type { Informer } from "../../kube/informer.ts";
import type { KubeObject } from "../../kube/kube-object.ts";
import { keyText } from "../../kube/object-key.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { memberObjectName } from "../../types/names.ts";
import type { StoredStatefulSet } from "./cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { ownObject } from "../own-object.ts";
import { managedAccountName } from "../../resources/workload/service-account.ts";

/** The names of a cluster's ServiceAccount and PodDisruptionBudget. */
export interface ObjectNames {
  readonly account: string;
  readonly budget: string;
}

/**
 * Chooses the names of a cluster's ServiceAccount and PodDisruptionBudget. A stored cluster may own them under its own
 * name. That name is kept, because a platform's rules may refer to the account, and a second budget blocks evictions.
 */
export function objectNames(
  { informers }: ControllerDependencies,
  cluster: EtcdCluster,
  set: StoredStatefulSet | undefined,
): ObjectNames {
  const { name } = cluster.metadata;
  const chooseName = (informer: Pick<Informer<KubeObject>, "get">): string =>
    hasObject(cluster, informer, name) ? name : memberObjectName(name);
  return {
    account: managedAccountName(set?.spec?.template) ?? chooseName(informers.serviceAccounts),
    budget: chooseName(informers.disruptionBudgets),
  };
}

/** Checks whether the informer holds an object with this name that the cluster owns. */
export function hasObject(cluster: EtcdCluster, informer: Pick<Informer<KubeObject>, "get">, name: string): boolean {
  const { namespace } = cluster.metadata;
  return ownObject(cluster, informer.get(keyText({ name, namespace }))) !== undefined;
}
