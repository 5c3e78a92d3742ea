import type { SecretData } from "../../certificates/secret-data.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { certificateData, ownSecret, storedMemberSecrets } from "./certificate-secret.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { neededSecretNames } from "./observe-member-secrets.ts";

type Caches = Pick<ControllerWorld, "informers" | "clock">;

/**
 * Returns the data of the cluster's leaf certificate Secrets: those of members and clients, but not the CA's. Spare
 * member Secrets are excluded, because the operator does not keep them up to date.
 */
export function leafData(world: Caches, cluster: EtcdCluster): readonly SecretData[] {
  const clients = (["Operator", "Backup", "Connection"] as const)
    .map((purpose) => certificateData(world, cluster, purpose))
    .filter((each) => each !== undefined);
  return [...memberData(world, cluster), ...clients];
}

/** Data of the Secrets that members need. */
export function memberData(world: Caches, cluster: EtcdCluster): readonly SecretData[] {
  return neededSecretNames(world, cluster)
    .map((name) => ownSecret(world, cluster, name)?.data)
    .filter((each) => each !== undefined);
}

/**
 * Data of spare Secrets, while nothing else says whom members trust and what they are called. Never of one that somebody has
 * deleted: its authority may be stolen.
 */
export function inheritedData(world: Caches, cluster: EtcdCluster): readonly SecretData[] {
  if (memberData(world, cluster).length > 0) return [];
  return storedMemberSecrets(world, cluster).flatMap(({ metadata, data }) =>
    data && metadata.deletionTimestamp === undefined ? [data] : [],
  );
}
