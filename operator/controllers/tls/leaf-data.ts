import type { SecretData } from "../../certificates/secret-data.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateData, ownSecret, storedMemberSecrets } from "./certificate-secret.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { neededSecretNames } from "./observe-member-secrets.ts";

type Caches = Pick<ControllerDependencies, "informers" | "clock">;

/**
 * Returns the data of the cluster's leaf certificate Secrets: those of members and clients, but not the CA's. Member
 * Secrets that no member needs are excluded, because the operator does not keep them up to date.
 */
export function leafData(dependencies: Caches, cluster: EtcdCluster): readonly SecretData[] {
  const clients = (["Operator", "Backup", "Connection"] as const)
    .map((purpose) => certificateData(dependencies, cluster, purpose))
    .filter((data) => data !== undefined);
  return [...memberData(dependencies, cluster), ...clients];
}

/** Returns the data of the Secrets that the members need. */
export function memberData(dependencies: Caches, cluster: EtcdCluster): readonly SecretData[] {
  return neededSecretNames(dependencies, cluster)
    .map((name) => ownSecret(dependencies, cluster, name)?.data)
    .filter((data) => data !== undefined);
}

/**
 * Returns the data of the leftover member Secrets, but only while none of the needed member Secrets exists. They are
 * then the only record of the members' trusted CAs and host names. A Secret that is being deleted is never used,
 * because its CA may be compromised.
 */
export function inheritedData(dependencies: Caches, cluster: EtcdCluster): readonly SecretData[] {
  if (memberData(dependencies, cluster).length > 0) return [];
  return storedMemberSecrets(dependencies, cluster).flatMap(({ metadata, data }) =>
    data && metadata.deletionTimestamp === undefined ? [data] : [],
  );
}
