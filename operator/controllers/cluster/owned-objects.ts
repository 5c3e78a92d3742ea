import { BRIEFLY } from "../../kube/api-call.ts";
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
import { datedGrowth } from "../../resources/claim-growth.ts";
import type { WantedCertificate } from "../../resources/cluster-certificates.ts";
import { podsWithout, type SecretLayout } from "../../resources/member-secrets.ts";
import type { WantedPart } from "../../resources/wanted-objects.ts";
import { wasFounded } from "../../types/cluster-life.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import type { ControllerWorld } from "../controller-world.ts";
import { applyCertificate, certificateState, removeCertificate } from "../tls/owned-certificates.ts";
import { ownSecret } from "../tls/certificate-secret.ts";
import { findOwn } from "../find-own.ts";
import { ownObject } from "../own-object.ts";

/** Compares one of a cluster's objects, as the cache holds it, with its desired state. */
export function observeOwnedObject(
  world: ControllerWorld,
  cluster: EtcdCluster,
  part: WantedPart,
  layout: SecretLayout,
): ClusterObject {
  const certificate = part.kind === "Secret" ? part.certificate : undefined;
  return {
    kind: part.kind,
    name: part.name,
    state: stateOf(world, cluster, part),
    ...(certificate && { podsWithout: podsWithoutCertificate(cluster, certificate, layout) }),
  };
}

/**
 * How many pods may be created while this certificate is missing. A new cluster also waits for the certificates of its
 * Jobs and applications. A cluster that has data does not, because running its pods matters more.
 */
function podsWithoutCertificate(
  cluster: EtcdCluster,
  { purpose, ordinal }: WantedCertificate,
  layout: SecretLayout,
): number {
  if (purpose === "Members") return podsWithout(layout, ordinal);
  return (purpose === "Backup" || purpose === "Connection") && wasFounded(cluster) ? Infinity : 0;
}

function stateOf(world: ControllerWorld, cluster: EtcdCluster, part: WantedPart): ClusterObject["state"] {
  if (part.kind === "PersistentVolumeClaim") return part.growth ? "Different" : "AsWanted";
  if (part.kind === "ClaimRecord" || part.kind === "Pod") return part.patch ? "Unconfirmed" : "AsWanted";
  if (part.kind === "Secret")
    return part.certificate
      ? certificateState(world, cluster, part.certificate)
      : unwantedState(ownSecret(world, cluster, part.name));
  const { kind, informer } = storeOf(world, part);
  const live = ownObject(cluster, informer.get(keyText(placeOf(cluster, part))));
  if (!part.object) return unwantedState(live);
  // A StatefulSet that has vanished during the observation would come back with its old claim template.
  if (!live) return part.kind === "StatefulSet" ? "AsWanted" : "Missing";
  // A terminating object needs no step: it must disappear before it can be re-created.
  if (live.metadata.deletionTimestamp !== undefined || world.applier.isApplied(kind, part.object, live))
    return "AsWanted";
  return covers(live, part.object) ? "Unconfirmed" : "Different";
}

/**
 * The state of an object that should not exist. A terminating one is waiting for another controller's finalizer, and
 * needs no step: deleting it in every reconcile would starve all other steps.
 */
function unwantedState(live: KubeObject | undefined): ClusterObject["state"] {
  return live && live.metadata.deletionTimestamp === undefined ? "Unwanted" : "AsWanted";
}

/** Creates, updates or deletes one object to reach its desired state. It never writes an object of another owner. */
export async function applyOwnedObject(world: ControllerWorld, cluster: EtcdCluster, part: WantedPart): Promise<void> {
  const place = placeOf(cluster, part);
  const { client, informers, applier } = world;
  if (part.kind === "Pod") {
    if (part.patch) informers.pods.remember(await client.mergePatch(podKind, place, part.patch, BRIEFLY));
    return;
  }
  if (part.kind === "PersistentVolumeClaim" || part.kind === "ClaimRecord") {
    const patch =
      part.kind === "ClaimRecord" ? part.patch : part.growth && datedGrowth(part.growth, world.clock.unixMs());
    if (patch) informers.claims.remember(await client.mergePatch(claimKind, place, patch, BRIEFLY));
    return;
  }
  if (part.kind === "Secret")
    return part.certificate
      ? applyCertificate(world, cluster, part.certificate)
      : removeCertificate(world, cluster, part.name);
  const { kind, informer } = storeOf(world, part);
  const known = ownObject(cluster, informer.get(keyText(place)));
  if (!part.object) {
    if (known) await deleteObject(client, kind, known, "same-object");
    return;
  }
  // The caches hold only objects with the operator's label, so ask the API server whether the name is taken.
  const live = known ?? (await findOwn(world, cluster, kind, place));
  await applier.apply(kind, part.object, live, informer, "unchanged");
}

function placeOf({ metadata: { namespace } }: EtcdCluster, { name }: WantedPart): ObjectKey {
  return { namespace, name };
}

interface Store {
  readonly kind: ResourceKind;
  readonly informer: Pick<Informer<KubeObject>, "get" | "remember">;
}

function storeOf(
  { informers }: ControllerWorld,
  { kind }: Exclude<WantedPart, { readonly kind: "Secret" | "Pod" }>,
): Store {
  switch (kind) {
    case "ServiceAccount":
      return store(serviceAccountKind, informers.serviceAccounts);
    case "Service":
      return store(serviceKind, informers.services);
    case "ConfigMap":
      return store(configMapKind, informers.configMaps);
    case "PodDisruptionBudget":
      return store(disruptionBudgetKind, informers.disruptionBudgets);
    case "NetworkPolicy":
      return store(networkPolicyKind, informers.networkPolicies);
    case "StatefulSet":
      return store(statefulSetKind, informers.statefulSets);
    case "PersistentVolumeClaim":
    case "ClaimRecord":
      return store(claimKind, informers.claims);
  }
}

/** Erases the object type. This is safe because the API server returns objects of the requested kind. */
function store<T extends KubeObject>(kind: ResourceKind<T>, informer: Informer<T>): Store {
  return { kind, informer };
}
