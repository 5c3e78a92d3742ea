import type { SecretData } from "../certificates/secret-data.ts";
import type { secretKind } from "../kube/kinds.ts";
import { keyText } from "../kube/object-key.ts";
import { hasCertificateFor } from "../types/brought-secret.ts";
import type { EtcdCluster } from "../types/etcd-cluster.ts";
import { certificateSecretName, type CertificatePurpose } from "../types/names.ts";
import type { ControllerWorld } from "./controller-world.ts";
import { ownObject } from "./own-object.ts";

type Caches = Pick<ControllerWorld, "informers">;
export type StoredSecret = NonNullable<(typeof secretKind)["objects"]>;

/** The Secret with a certificate of the cluster, if there is one that belongs to it. One that the spec has no more use for does not count. */
export function certificateSecret(
  { informers }: Caches,
  cluster: EtcdCluster,
  purpose: CertificatePurpose,
): StoredSecret | undefined {
  if (!hasCertificateFor(cluster, purpose)) return undefined;
  const { name, namespace } = cluster.metadata;
  const secret = informers.secrets.get(keyText({ namespace, name: certificateSecretName(name, purpose) }));
  return ownObject(cluster, secret);
}

/** Its data. */
export function certificateData(
  world: Caches,
  cluster: EtcdCluster,
  purpose: CertificatePurpose,
): SecretData | undefined {
  return certificateSecret(world, cluster, purpose)?.data;
}

/** Data of the cluster's own Secrets beside the authority's. */
export function leafData(world: Caches, cluster: EtcdCluster): readonly SecretData[] {
  return (["Members", "Operator", "Backup", "Connection"] as const)
    .map((purpose) => certificateData(world, cluster, purpose))
    .filter((each) => each !== undefined);
}
