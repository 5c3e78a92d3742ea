import { SHORT_CALL_LIMITS } from "../../kube/api-call.ts";
import { covers } from "../../kube/covers.ts";
import { deleteObject } from "../../kube/delete-object.ts";
import type { Informer } from "../../kube/informer.ts";
import {
  claimKind,
  configMapKind,
  disruptionBudgetKind,
  networkPolicyKind,
  serviceAccountKind,
  serviceKind,
  statefulSetKind,
  podKind,
} from "../../kube/kinds.ts";
import type { KubeObject } from "../../kube/kube-object.ts";
import { type ObjectKey, keyText } from "../../kube/object-key.ts";
import type { ResourceKind } from "../../kube/resource-kind.ts";
import type { ClusterObject } from "../../plan/cluster/observation.ts";
import { withRequestTime } from "../../resources/storage/claim-growth.ts";
import type { DesiredCertificate } from "../../resources/tls/cluster-certificates.ts";
import { podsStartableWithout, type SecretLayout } from "../../resources/tls/member-secrets.ts";
import type { DesiredObject } from "../../resources/cluster-objects.ts";
import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { applyCertificate, certificateState, removeCertificate } from "../tls/owned-certificates.ts";
import { ownSecret } from "../tls/certificate-secret.ts";
import { applySecretOwners } from "../tls/secret-owners.ts";
import { findOwnedObject } from "../find-owned-object.ts";
import { ownObject } from "../own-object.ts";
import { inheritedFrom, withInheritedMetadata } from "../../resources/inherited-metadata.ts";
import { applyObject } from "../write-object.ts";
import { createClaim } from "./create-claim.ts";
import { applyInheritedUpdate } from "./inherited-updates.ts";

/** Compares one of a cluster's objects, as the cache holds it, with its desired state. */
export function observeOwnedObject(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  desiredObject: DesiredObject,
  layout: SecretLayout,
): ClusterObject {
  const certificate = desiredObject.kind === "Secret" ? desiredObject.certificate : undefined;
  return {
    kind: desiredObject.kind,
    name: desiredObject.name,
    state: objectState(dependencies, cluster, desiredObject),
    ...(certificate && { maxPodsIfMissing: podsWithoutCertificate(cluster, certificate, layout) }),
  };
}

/**
 * Returns how many pods may be created while this certificate is missing. A new cluster also waits for the certificates
 * of its Jobs and applications. A cluster that has data does not, because running its pods matters more.
 */
function podsWithoutCertificate(
  cluster: EtcdCluster,
  { purpose, ordinal }: DesiredCertificate,
  layout: SecretLayout,
): number {
  if (purpose === "Members") return podsStartableWithout(layout, ordinal);
  return (purpose === "Backup" || purpose === "Connection") && wasBootstrapped(cluster) ? Infinity : 0;
}

function objectState(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  desiredObject: DesiredObject,
): ClusterObject["state"] {
  if (desiredObject.kind === "NewClaim") return "Different";
  if (desiredObject.kind === "InheritedMetadata") return desiredObject.patches.length > 0 ? "Different" : "AsWanted";
  if (desiredObject.kind === "SecretOwners") return desiredObject.patches.length > 0 ? "Unconfirmed" : "AsWanted";
  if (desiredObject.kind === "PersistentVolumeClaim") return desiredObject.growth ? "Different" : "AsWanted";
  if (desiredObject.kind === "ClaimRecord" || desiredObject.kind === "Pod")
    return desiredObject.patch ? "Unconfirmed" : "AsWanted";
  if (desiredObject.kind === "Secret")
    return desiredObject.certificate
      ? certificateState(dependencies, cluster, desiredObject.certificate)
      : obsoleteObjectState(ownSecret(dependencies, cluster, desiredObject.name));
  const { kind, informer } = cacheFor(dependencies, desiredObject);
  const live = ownObject(cluster, informer.get(keyText(objectKey(cluster, desiredObject))));
  if (!desiredObject.object) return obsoleteObjectState(live);
  // Do not report a StatefulSet that has vanished during the observation as missing. It would be re-created with its
  // old claim template.
  if (!live) return desiredObject.kind === "StatefulSet" ? "AsWanted" : "Missing";
  const desired = withInheritedMetadata(desiredObject.object, inheritedFrom(cluster.spec), live);
  // A terminating object needs no step: it must disappear before it can be re-created.
  if (live.metadata.deletionTimestamp !== undefined || dependencies.applier.isApplied(kind, desired, live))
    return "AsWanted";
  return covers(live, desired) ? "Unconfirmed" : "Different";
}

/**
 * Returns the state of an object that should not exist. A terminating object is waiting for another controller's
 * finalizer, and needs no step. Deleting it in every reconcile would starve all other steps.
 */
function obsoleteObjectState(live: KubeObject | undefined): ClusterObject["state"] {
  return live && live.metadata.deletionTimestamp === undefined ? "Unwanted" : "AsWanted";
}

/** Creates, updates or deletes one object to reach its desired state. It never writes an object of another owner. */
export async function applyOwnedObject(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  desiredObject: DesiredObject,
): Promise<void> {
  const key = objectKey(cluster, desiredObject);
  const { client, informers } = dependencies;
  if (desiredObject.kind === "NewClaim") return createClaim(dependencies, cluster, desiredObject.object);
  if (desiredObject.kind === "InheritedMetadata") return applyInheritedUpdate(dependencies, cluster, desiredObject);
  if (desiredObject.kind === "SecretOwners") return applySecretOwners(dependencies, cluster, desiredObject);
  if (desiredObject.kind === "Pod") {
    if (desiredObject.patch)
      informers.pods.remember(await client.mergePatch(podKind, key, desiredObject.patch, SHORT_CALL_LIMITS));
    return;
  }
  if (desiredObject.kind === "PersistentVolumeClaim" || desiredObject.kind === "ClaimRecord") {
    const patch =
      desiredObject.kind === "ClaimRecord"
        ? desiredObject.patch
        : desiredObject.growth && withRequestTime(desiredObject.growth, dependencies.clock.unixMs());
    if (patch) informers.claims.remember(await client.mergePatch(claimKind, key, patch, SHORT_CALL_LIMITS));
    return;
  }
  if (desiredObject.kind === "Secret")
    return desiredObject.certificate
      ? applyCertificate(dependencies, cluster, desiredObject.certificate)
      : removeCertificate(dependencies, cluster, desiredObject.name);
  const { kind, informer } = cacheFor(dependencies, desiredObject);
  const cached = ownObject(cluster, informer.get(keyText(key)));
  if (!desiredObject.object) {
    if (cached) await deleteObject(client, kind, cached, "same-object");
    return;
  }
  // The caches hold only objects with the operator's label, so ask the API server whether the name is taken.
  const live = cached ?? (await findOwnedObject(dependencies, cluster, kind, key));
  const target = { live, cache: informer, guard: "unchanged" } as const;
  await applyObject(dependencies, kind, desiredObject.object, inheritedFrom(cluster.spec), target);
}

function objectKey({ metadata: { namespace } }: EtcdCluster, { name }: DesiredObject): ObjectKey {
  return { namespace, name };
}

interface KindCache {
  readonly kind: ResourceKind;
  readonly informer: Pick<Informer<KubeObject>, "get" | "remember">;
}

function cacheFor(
  { informers }: ControllerDependencies,
  {
    kind,
  }: Exclude<DesiredObject, { readonly kind: "Secret" | "Pod" | "NewClaim" | "InheritedMetadata" | "SecretOwners" }>,
): KindCache {
  switch (kind) {
    case "ServiceAccount":
      return kindCache(serviceAccountKind, informers.serviceAccounts);
    case "Service":
      return kindCache(serviceKind, informers.services);
    case "ConfigMap":
      return kindCache(configMapKind, informers.configMaps);
    case "PodDisruptionBudget":
      return kindCache(disruptionBudgetKind, informers.disruptionBudgets);
    case "NetworkPolicy":
      return kindCache(networkPolicyKind, informers.networkPolicies);
    case "StatefulSet":
      return kindCache(statefulSetKind, informers.statefulSets);
    case "PersistentVolumeClaim":
    case "ClaimRecord":
      return kindCache(claimKind, informers.claims);
  }
}

/** Erases the object type. This is safe because the API server returns objects of the requested kind. */
function kindCache<T extends KubeObject>(kind: ResourceKind<T>, informer: Informer<T>): KindCache {
  return { kind, informer };
}
