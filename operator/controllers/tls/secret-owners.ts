import { SHORT_CALL_LIMITS } from "../../kube/api-call.ts";
import { claimKind, secretKind } from "../../kube/kinds.ts";
import type { DesiredObject } from "../../resources/cluster-objects.ts";
import { MAX_REPLICAS } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { clusterSecretNames, LABELS } from "../../types/names.ts";
import type { ClusterObjects } from "../cluster/cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { ownSecret } from "./certificate-secret.ts";

type SecretOwners = Extract<DesiredObject, { readonly kind: "SecretOwners" }>;

/**
 * Computes the patches that make each of a cluster's claims a further owner of its certificate Secrets. Kubernetes
 * deletes an object only with its last owner, so the CA lasts for as long as a volume can be adopted, and no longer.
 * Kubernetes also removes the reference to a claim that is gone.
 *
 * All of the Secrets stay, because during a rotation only their bundles may hold the previous CA.
 */
export function desiredSecretOwners(
  dependencies: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
  { claims }: Pick<ClusterObjects, "claims">,
): SecretOwners {
  const owners = claims
    .map(({ claim }) => claim.metadata)
    .filter(
      ({ labels, deletionTimestamp }) => labels?.[LABELS.clusterUid] === cluster.metadata.uid && !deletionTimestamp,
    )
    .map(({ name, uid }) => ({ apiVersion: "v1", kind: claimKind.kind, name, uid }));
  // A cluster without data has no clients to keep.
  const names = cluster.status?.clusterID === undefined ? [] : clusterSecretNames(cluster.metadata.name, MAX_REPLICAS);
  const patches = names.flatMap((name) => {
    const secret = ownSecret(dependencies, cluster, name);
    if (!secret || secret.metadata.deletionTimestamp !== undefined) return [];
    const { resourceVersion, ownerReferences = [] } = secret.metadata;
    const missing = owners.filter(({ uid }) => !ownerReferences.some((owner) => owner.uid === uid));
    const patch = { metadata: { resourceVersion, ownerReferences: [...ownerReferences, ...missing] } };
    return missing.length > 0 ? [{ name, patch }] : [];
  });
  return { kind: "SecretOwners", name: secretKind.plural, patches };
}

/** Sends the patches of `desiredSecretOwners`. */
export async function applySecretOwners(
  { client, informers }: ControllerDependencies,
  { metadata: { namespace } }: EtcdCluster,
  { patches }: SecretOwners,
): Promise<void> {
  for (const { name, patch } of patches)
    informers.secrets.remember(await client.mergePatch(secretKind, { namespace, name }, patch, SHORT_CALL_LIMITS));
}
