import { keyOf } from "../../kube/object-key.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { BY_CLUSTER_OF_USER } from "./user-indexes.ts";
import { isSecretIssued } from "./user-secret.ts";

/** Counts the EtcdUsers whose Secret gives full access, although the owner has not written `auth.enabled: false`. */
export function countUnenforcedUsers(
  dependencies: Pick<ControllerDependencies, "informers" | "clock">,
  cluster: EtcdCluster,
): number {
  if (cluster.status?.auth?.enabled !== false || cluster.spec.auth?.enabled === false) return 0;
  const users = dependencies.informers.users.byIndex(BY_CLUSTER_OF_USER, keyOf(cluster));
  return users.filter((user) => isSecretIssued(dependencies, user, cluster)).length;
}
