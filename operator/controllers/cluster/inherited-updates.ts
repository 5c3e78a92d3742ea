import { SHORT_CALL_LIMITS } from "../../kube/api-call.ts";
import type { Informer } from "../../kube/informer.ts";
import { claimKind, configMapKind, jobKind, podKind, secretKind } from "../../kube/kinds.ts";
import { isFault, KubeError } from "../../kube/kube-error.ts";
import type { KubeObject } from "../../kube/kube-object.ts";
import { backupKind } from "../../kube/kvorum-kinds.ts";
import { keyOf } from "../../kube/object-key.ts";
import type { ResourceKind } from "../../kube/resource-kind.ts";
import type { DesiredObject } from "../../resources/cluster-objects.ts";
import { hasSameRecord, inheritedFrom, inheritedPatch, type Entries } from "../../resources/inherited-metadata.ts";
import { userMetadata } from "../../resources/pod/pod-metadata.ts";
import { claimSettings, memberClaim } from "../../resources/storage/member-claim.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ARCHIVER_COMPONENT, FIELD_MANAGER, LABELS, takeoverAnchorName } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { BY_CLUSTER } from "../informers.ts";
import { isOwnerless } from "../own-object.ts";
import { updateCaRequest } from "../tls/request-ca.ts";
import type { ClusterObjects } from "./cluster-objects.ts";

/** The maximum number of objects that one step patches. A cluster may have hundreds of backups, each with its Jobs. */
const MAX_PATCHES_PER_STEP = 25;

type Caches = Pick<ControllerDependencies, "informers">;
type InheritedUpdate = Extract<DesiredObject, { readonly kind: "InheritedMetadata" }>;

/** A kind whose objects are created once. Server-side apply keeps the entries of all other kinds up to date. */
interface PatchedKind {
  readonly kind: ResourceKind;
  readonly informer: Pick<Informer<KubeObject>, "byIndex" | "remember">;
  /** Checks whether an object with the cluster's labels inherits from this cluster. */
  readonly inherits: (object: KubeObject) => boolean;
}

/**
 * Computes the writes that bring `spec.inheritedMetadata` to the objects that the operator does not apply: the
 * patches for each kind, and the claims that the StatefulSet would create with other entries.
 */
export function desiredInheritedUpdates(
  dependencies: Caches,
  cluster: EtcdCluster,
  objects: ClusterObjects,
): readonly DesiredObject[] {
  const inherited = inheritedFrom(cluster.spec);
  const updates = patchedKinds(dependencies, cluster).map(({ kind, informer, inherits }): InheritedUpdate => {
    const overrides = overridesFor(cluster, kind);
    const patches = informer.byIndex(BY_CLUSTER, keyOf(cluster)).flatMap((object) => {
      const patch = inheritedPatch(object.metadata, inherited, overrides);
      const { name, uid } = object.metadata;
      return patch && inherits(object) ? [{ name, patch: { metadata: { uid, ...patch } } }] : [];
    });
    return { kind: "InheritedMetadata", name: kind.plural, patches };
  });
  return [...updates, ...missingClaims(cluster, objects)];
}

/** Sends one batch of patches. If the API server rejects some, it sends the others and then throws the first error. */
export async function applyInheritedUpdate(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { name: plural, patches }: InheritedUpdate,
): Promise<void> {
  const target = patchedKinds(dependencies, cluster).find(({ kind }) => kind.plural === plural);
  if (!target) throw new Error(`invariant violated: ${plural} inherit their metadata by patches`);
  // The operator does not watch Certificates, so it updates that object when it updates the Secrets.
  if (target.kind === secretKind) await updateCaRequest(dependencies, cluster);
  let refusal: KubeError | undefined;
  for (const patch of nextBatch(patches, dependencies.clock.unixMs())) {
    try {
      await patchObject(dependencies, cluster, target, patch);
    } catch (error) {
      // An object that has been deleted since the observation needs no patch.
      if (!isFault(error, "NotFound", "Forbidden", "Invalid")) throw error;
      if (error.fault.kind !== "NotFound") refusal ??= error;
    }
  }
  if (refusal) throw refusal;
}

/** Returns the patches for one step. The start varies, so that rejected patches cannot fill every batch. */
function nextBatch(patches: InheritedUpdate["patches"], nowMs: number): InheritedUpdate["patches"] {
  if (patches.length <= MAX_PATCHES_PER_STEP) return patches;
  const start = Math.floor(nowMs) % patches.length;
  return [...patches.slice(start), ...patches.slice(0, start)].slice(0, MAX_PATCHES_PER_STEP);
}

/**
 * Patches one object. A patch that a webhook undoes counts as rejected. Otherwise it would succeed in every reconcile,
 * and starve all later steps.
 */
async function patchObject(
  { client }: ControllerDependencies,
  cluster: EtcdCluster,
  { kind, informer }: PatchedKind,
  { name, patch }: InheritedUpdate["patches"][number],
): Promise<void> {
  const key = { namespace: cluster.metadata.namespace, name };
  const patched = await client.mergePatch(kind, key, patch, SHORT_CALL_LIMITS);
  informer.remember(patched);
  if (!inheritedPatch(patched.metadata, inheritedFrom(cluster.spec), overridesFor(cluster, kind))) return;
  const cause = "an admission webhook removes an inherited label or annotation";
  const remedy = "remove the entry from spec.inheritedMetadata, or change the webhook";
  throw new KubeError({ kind: "Forbidden" }, `patch ${kind.kind} ${name}: ${cause}; ${remedy}`);
}

function overridesFor({ spec }: EtcdCluster, kind: ResourceKind): Entries | undefined {
  return kind === podKind ? userMetadata(spec) : undefined;
}

function patchedKinds({ informers }: Caches, { metadata: { name, uid }, spec }: EtcdCluster): readonly PatchedKind[] {
  return [
    // The archiver's Deployment replaces its pod.
    patchedKind(podKind, informers.pods, (pod) => label(pod, LABELS.component) !== ARCHIVER_COMPONENT),
    patchedKind(claimKind, informers.claims, (claim) =>
      [uid, spec.bootstrap?.adopt].includes(label(claim, LABELS.clusterUid)),
    ),
    patchedKind(secretKind, informers.secrets, (secret) => !isOwnerless(name, secret)),
    patchedKind(configMapKind, informers.configMaps, ({ metadata }) => metadata.name === takeoverAnchorName(name)),
    patchedKind(jobKind, informers.jobs, () => true),
    patchedKind(backupKind, informers.backups, (backup) => label(backup, LABELS.managedBy) === FIELD_MANAGER),
  ];
}

function label({ metadata }: KubeObject, key: string): string {
  return metadata.labels?.[key] ?? "";
}

/** Erases the object type. This is safe because the API server returns objects of the requested kind. */
function patchedKind<T extends KubeObject>(
  kind: ResourceKind<T>,
  informer: Informer<T>,
  inherits: PatchedKind["inherits"],
): PatchedKind {
  return { kind, informer, inherits };
}

/**
 * Returns the claims that the StatefulSet is about to create, if its immutable claim template has outdated entries. An
 * admission policy may reject those claims, so the operator creates them from the same template. If the StatefulSet is
 * faster, its claim is patched instead.
 */
function missingClaims(cluster: EtcdCluster, { statefulSet, claims, pods }: ClusterObjects): readonly DesiredObject[] {
  const template = statefulSet?.spec?.volumeClaimTemplates?.[0];
  if (!template || statefulSet.metadata.deletionTimestamp !== undefined) return [];
  if (hasSameRecord(template.metadata, inheritedFrom(cluster.spec))) return [];
  const hasVolume = (ordinal: number): boolean =>
    claims.some((entry) => entry.ordinal === ordinal) ||
    pods.some((entry) => entry.ordinal === ordinal && entry.pod.status?.phase === "Running");
  return Array.from({ length: statefulSet.spec?.replicas ?? 0 }, (_, ordinal) => ordinal)
    .filter((ordinal) => !hasVolume(ordinal))
    .map((ordinal) => memberClaim(cluster, ordinal, claimSettings(template)))
    .map((object) => ({ kind: "NewClaim", name: object.metadata.name, object }));
}
