import type { SecretData } from "../../certificates/secret-data.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateData, ownSecret, storedMemberSecrets } from "./certificate-secret.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { neededSecretNames } from "./observe-member-secrets.ts";

type Caches = Pick<ControllerDependencies, "informers" | "clock">;

/**
 * Returns the data of the cluster's leaf certificate Secrets: those of members and clients, but not the CA's. Spare
 * member Secrets are excluded, because the operator does not keep them up to date.
 */
export function leafData(dependencies: Caches, cluster: EtcdCluster): readonly SecretData[] {
  const clients = (["Operator", "Backup", "Connection"] as const)
    .map((purpose) => certificateData(dependencies, cluster, purpose))
    .filter((data) => data !== undefined);
  return [...memberData(dependencies, cluster), ...clients];
}

/** Data of the Secrets that members need. */
export function memberData(dependencies: Caches, cluster: EtcdCluster): readonly SecretData[] {
  return neededSecretNames(dependencies, cluster)
    .map((name) => ownSecret(dependencies, cluster, name)?.data)
    .filter((data) => data !== undefined);
}

/**
 * Data of spare Secrets, while nothing else says whom members trust and what they are called. Never of one that somebody has
 * deleted: its authority may be stolen.
 */
export function inheritedData(dependencies: Caches, cluster: EtcdCluster): readonly SecretData[] {
  if (memberData(dependencies, cluster).length > 0) return [];
  return storedMemberSecrets(dependencies, cluster).flatMap(({ metadata, data }) =>
    data && metadata.deletionTimestamp === undefined ? [data] : [],
  );
}
