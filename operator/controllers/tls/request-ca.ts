import { SHORT_CALL_LIMITS } from "../../kube/api-call.ts";
import { certificateKind, secretKind } from "../../kube/kinds.ts";
import { isFault } from "../../kube/kube-error.ts";
import {
  caCertificateRequest,
  isIssuedFor,
  type CACertificateRequest,
} from "../../resources/tls/ca-certificate-request.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { LABELS } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { findOwnedObject } from "../find-owned-object.ts";
import { ForeignObjectError } from "../foreign-object-error.ts";
import { UnfitSecretError } from "./unfit-secret-error.ts";
import { inheritedFrom } from "../../resources/inherited-metadata.ts";
import { applyObject } from "../write-object.ts";
import { keyText } from "../../kube/object-key.ts";
import { ownObject } from "../own-object.ts";

/**
 * Requests the cluster's CA certificate from cert-manager. Throws until cert-manager has stored the certificate in its
 * Secret. The call is safe to repeat.
 */
export async function requestCa(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  request: CACertificateRequest,
): Promise<void> {
  const { client, informers } = dependencies;
  const { name, namespace, ownerReferences } = request.metadata;
  const secret = await client.find(secretKind, { namespace, name });
  // If an unrelated Secret has this name, cert-manager would overwrite it.
  if (secret && secret.metadata.labels?.[LABELS.authorityOf] !== cluster.metadata.name)
    throw new ForeignObjectError("Secret", name);
  await applyRequest(dependencies, cluster, request);
  if (!secret || !isIssuedFor(request, secret.metadata.annotations)) {
    const { kind, name: issuer } = request.spec.issuerRef;
    throw new UnfitSecretError(
      `${kind} ${issuer} has not signed the cluster's CA yet: see kubectl describe certificate ${name}`,
    );
  }
  // cert-manager does not delete its Secrets. Add an owner reference, so that the CA's private key is deleted with the
  // cluster.
  const patch = { metadata: { resourceVersion: secret.metadata.resourceVersion, ownerReferences } };
  const isOwned = (secret.metadata.ownerReferences ?? []).length > 0;
  informers.providedCAs.remember(
    isOwned ? secret : await client.mergePatch(secretKind, { namespace, name }, patch, SHORT_CALL_LIMITS),
  );
}

/** Updates the cluster's Certificate, if cert-manager has already issued its Secret. cert-manager updates that Secret. */
export async function updateCaRequest(dependencies: ControllerDependencies, cluster: EtcdCluster): Promise<void> {
  const request = caCertificateRequest(cluster);
  const secret = request && dependencies.informers.providedCAs.get(keyText(request.metadata));
  if (request && ownObject(cluster, secret)) await applyRequest(dependencies, cluster, request);
}

async function applyRequest(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  request: CACertificateRequest,
): Promise<void> {
  const { name, namespace } = request.metadata;
  try {
    const live = await findOwnedObject(
      dependencies,
      cluster,
      certificateKind,
      { namespace, name },
      cluster.spec.bootstrap?.adopt === undefined ? undefined : cluster.metadata.name,
    );
    await applyObject(dependencies, certificateKind, request, inheritedFrom(cluster.spec), { live });
  } catch (error) {
    if (!isFault(error, "NotFound", "Forbidden")) throw error;
    const requirement = "spec.tls.issuerRef requires cert-manager and the chart value certManager.enabled";
    throw new UnfitSecretError(`${requirement}: ${error.message}`, { cause: error });
  }
}
