import { evaluateCertificate } from "../../certificates/evaluate-certificate.ts";
import type { SecretData } from "../../certificates/secret-data.ts";
import { announcementCompleteData, successorCAData } from "../../certificates/ca-secret.ts";
import { SHORT_CALL_LIMITS } from "../../kube/api-call.ts";
import { secretKind } from "../../kube/kinds.ts";
import type { DesiredCertificate } from "../../resources/tls/cluster-certificates.ts";
import type { CertificateSecret } from "../../resources/kubernetes-objects.ts";
import { ownedMetadata, ownerReference } from "../../resources/owned-metadata.ts";
import { MAX_REPLICAS } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { isAwaitingPartner } from "../../types/cluster/partner-state.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { clusterSecretNames } from "../../types/names.ts";
import { importProvidedCertificate } from "./provided-certificate.ts";
import { certificateData, type StoredSecret } from "./certificate-secret.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { findOwnedObject } from "../find-owned-object.ts";
import { hasProvidedCa, importProvidedCA, previousCAsUpdate } from "./provided-ca.ts";
import { mustReplaceInheritedCA, takeOverCAUpdate } from "./takeover-cas.ts";
import { inheritedData, leafData } from "./leaf-data.ts";
import { observeCa } from "./observe-ca.ts";
import { ownObject } from "../own-object.ts";
import { StepError } from "../cluster/steps/step-error.ts";
import { inheritedFrom, withInheritedPatch } from "../../resources/inherited-metadata.ts";
import { createObject } from "../write-object.ts";

/** The owner and the existing state of a certificate Secret. */
export interface CertificateTarget {
  readonly owner: EtcdCluster | EtcdUser;
  /** The Secret, if it is in the cache. */
  readonly cached: StoredSecret | undefined;
  /** The existing data that may be reused. */
  readonly reusableData: SecretData | undefined;
}

/** Creates or updates a certificate Secret. The cluster's CA signs the certificate, unless the user provides it. */
export async function writeCertificate(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  desired: DesiredCertificate,
  { owner, cached, reusableData }: CertificateTarget,
): Promise<void> {
  const { client, informers } = dependencies;
  const { namespace } = cluster.metadata;
  const key = { namespace, name: desired.secret };
  // An EtcdUser adopts its orphaned Secret automatically. The cluster's own Secrets are adopted only with
  // `spec.bootstrap.adopt`.
  const isUserSecret = !clusterSecretNames(cluster.metadata.name, MAX_REPLICAS).includes(desired.secret);
  const existing =
    cached ??
    (await findOwnedObject(dependencies, owner, secretKind, key, isUserSecret ? cluster.metadata.name : undefined));
  const metadata = { ...ownedMetadata(cluster, desired.secret), ownerReferences: [ownerReference(owner)] };
  const { labels } = metadata;
  const inherited = inheritedFrom(cluster.spec);
  if (existing && !cached) {
    // The cache is stale, or the label that it selects by was removed. Only repair the metadata: the existing data may
    // be valid, and a CA must never be generated twice.
    const owners = ownObject(owner, existing) ? {} : { ownerReferences: metadata.ownerReferences };
    const entries = withInheritedPatch({ labels }, existing.metadata, inherited);
    informers.secrets.remember(
      await client.mergePatch(secretKind, key, { metadata: { ...entries, ...owners } }, SHORT_CALL_LIMITS),
    );
    return;
  }
  const data = await (desired.purpose === "Authority" ? caSecretData : issuedData)(
    dependencies,
    cluster,
    desired,
    reusableData,
  );
  if (cached) {
    const { resourceVersion } = cached.metadata;
    informers.secrets.remember(
      await client.mergePatch(secretKind, key, { metadata: { resourceVersion, labels }, data }, SHORT_CALL_LIMITS),
    );
    return;
  }
  const object: CertificateSecret = { apiVersion: "v1", kind: "Secret", metadata, type: "kubernetes.io/tls", data };
  informers.secrets.remember(await createObject(dependencies, secretKind, object, inherited, SHORT_CALL_LIMITS));
}

/** A change to the CA's Secret: new values for some of its entries, or a new CA. */
type CAChange =
  { readonly kind: "Update"; readonly entries: Readonly<Record<string, string>> } | { readonly kind: "Replace" };

/** Returns the change that the CA's Secret needs even if its certificate is valid. */
export function dueCAChange(
  dependencies: Pick<ControllerDependencies, "informers" | "clock">,
  cluster: EtcdCluster,
  caSecret: SecretData | undefined,
): CAChange | undefined {
  const entries = observeCa(dependencies, cluster).isAnnouncementComplete
    ? announcementCompleteData(dependencies.clock.unixMs())
    : (takeOverCAUpdate(cluster, caSecret) ?? previousCAsUpdate(dependencies, cluster, caSecret));
  if (entries) return { kind: "Update", entries };
  return mustReplaceInheritedCA(cluster, caSecret) ? { kind: "Replace" } : undefined;
}

async function caSecretData(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  desired: DesiredCertificate,
  reusableData: SecretData | undefined,
): Promise<Readonly<Record<string, string>>> {
  const change = dueCAChange(dependencies, cluster, reusableData);
  if (change?.kind === "Update") return change.entries;
  const currentCA = change?.kind === "Replace" ? undefined : reusableData;
  const newData = hasProvidedCa(cluster, desired)
    ? await importProvidedCA(dependencies, cluster)
    : await issuedData(dependencies, cluster, desired, currentCA);
  const isFirstCA =
    !reusableData && [...leafData(dependencies, cluster), ...inheritedData(dependencies, cluster)].length === 0;
  // A site that waits for its partner has no clients, and its earlier CA must not keep signing.
  if (!isFirstCA && isAwaitingPartner(cluster)) return successorCAData(newData, undefined, dependencies.clock.unixMs());
  return isFirstCA ? newData : successorCAData(newData, reusableData, dependencies.clock.unixMs());
}

async function issuedData(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  desired: DesiredCertificate,
  reusableData: SecretData | undefined,
): Promise<Readonly<Record<string, string>>> {
  if (desired.providedSecret !== undefined) return importProvidedCertificate(dependencies, cluster, desired);
  const caSecret = certificateData(dependencies, cluster, "Authority");
  // Imported on demand, because the code that issues certificates takes 25 MB of memory.
  const { issueSecret } = await import("../../certificates/issue-secret.ts");
  const nowMs = dependencies.clock.unixMs();
  const [others, inherited] = [leafData(dependencies, cluster), inheritedData(dependencies, cluster)];
  const data = await issueSecret(desired, { caSecret, former: reusableData, others, inherited, nowMs });
  const problem = evaluateCertificate(data, desired, { caSecret, nowMs })?.problem;
  // Fail here, or every reconcile would write another unusable certificate.
  if (problem !== undefined)
    throw new StepError(`cannot issue a valid certificate for Secret ${desired.secret}: ${problem}`);
  return data;
}
