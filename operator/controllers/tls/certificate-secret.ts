import type { SecretData } from "../../certificates/secret-data.ts";
import type { secretKind } from "../../kube/kinds.ts";
import { keyText } from "../../kube/object-key.ts";
import { ORDINALS } from "../../resources/tls/member-secrets.ts";
import { hasCertificateFor } from "../../types/cluster/provided-secret.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateSecretName, memberSecretName, type CertificatePurpose } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { ownObject } from "../own-object.ts";

type Caches = Pick<ControllerDependencies, "informers">;
export type StoredSecret = NonNullable<(typeof secretKind)["objects"]>;

/**
 * Returns the cluster's own certificate Secret for a purpose, from the cache. Undefined if the Secret is missing, or if
 * the spec does not call for that certificate.
 */
export function certificateSecret(
  dependencies: Caches,
  cluster: EtcdCluster,
  purpose: CertificatePurpose,
): StoredSecret | undefined {
  if (!hasCertificateFor(cluster, purpose)) return undefined;
  return ownSecret(dependencies, cluster, certificateSecretName(cluster.metadata.name, purpose));
}

/** Returns the Secret with this name, if it exists and belongs to the cluster. */
export function ownSecret({ informers }: Caches, cluster: EtcdCluster, name: string): StoredSecret | undefined {
  return ownObject(cluster, informers.secrets.get(keyText({ namespace: cluster.metadata.namespace, name })));
}

/** Returns the existing member Secrets: the shared one and the per-member ones. */
export function storedMemberSecrets(dependencies: Caches, cluster: EtcdCluster): readonly StoredSecret[] {
  const { name } = cluster.metadata;
  const names = [certificateSecretName(name, "Members"), ...ORDINALS.map((ordinal) => memberSecretName(name, ordinal))];
  return names.flatMap((secretName) => ownSecret(dependencies, cluster, secretName) ?? []);
}

/** Returns the data of the certificate Secret for a purpose. */
export function certificateData(
  dependencies: Caches,
  cluster: EtcdCluster,
  purpose: CertificatePurpose,
): SecretData | undefined {
  return certificateSecret(dependencies, cluster, purpose)?.data;
}
