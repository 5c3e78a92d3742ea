import { parseLeafCertificate } from "../../certificates/parse-leaf-certificate.ts";
import { parseClusterCAs } from "../../certificates/ca-secret.ts";
import { canReissueSafely } from "../../plan/tls/ca-rotation.ts";
import {
  interimLayout,
  memberSecrets,
  ORDINALS,
  secretsForLayouts,
  desiredSecretLayout,
  type LayoutState,
  type MemberSecrets,
  type SecretLayout,
} from "../../resources/tls/member-secrets.ts";
import { belongsToCluster } from "../../resources/pod/pod-template.ts";
import { podSecretLayout } from "../../resources/tls/tls-mode.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateSecretName, memberSecretName, ordinalOfPod } from "../../types/names.ts";
import { certificateData, certificateSecret, ownSecret, storedMemberSecrets } from "./certificate-secret.ts";
import { clusterObjects, memberOrdinals, type ClusterObjects } from "../cluster/cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { observeSettings } from "../cluster/observe/observe-settings.ts";
import type { EffectiveSettings } from "../../types/cluster/effective-settings.ts";

type Caches = Pick<ControllerDependencies, "informers" | "clock">;

/** The state of the members' certificate Secrets: which are needed, which are unused, and which pods mount them. */
export interface ObservedMemberSecrets {
  readonly needed: MemberSecrets;
  /** The names of the Secrets that exist but are not needed. */
  readonly unused: readonly string[];
  /** The ordinals whose pods already mount a per-member Secret. */
  readonly mounted: readonly number[];
  /** The layout that new pods mount: one shared Secret, or one Secret per member. */
  readonly layout: SecretLayout;
  /** Whether all Secrets of that layout exist. */
  readonly allExist: boolean;
  /** The first ordinal beyond the StatefulSet's replicas whose pod would have no certificate, if any. */
  readonly firstOrdinalWithoutCertificate: number | undefined;
}

/** A cluster's StatefulSet, pods and claims, with its settings and the state of its member Secrets. */
export interface ObjectsWithSecrets extends ClusterObjects, EffectiveSettings {
  readonly secrets: ObservedMemberSecrets;
}

/** Reads a cluster's objects and its member Secrets from the caches together, so that they are consistent. */
export function objectsWithSecrets(dependencies: Caches, cluster: EtcdCluster): ObjectsWithSecrets {
  const objects = clusterObjects(dependencies.informers, cluster);
  return {
    ...objects,
    ...observeSettings(dependencies, cluster, objects),
    secrets: observeMemberSecrets(dependencies, cluster, objects),
  };
}

/** Determines which Secrets the members have, and which they need. */
function observeMemberSecrets(
  dependencies: Caches,
  cluster: EtcdCluster,
  objects: ClusterObjects,
): ObservedMemberSecrets {
  const state = layoutState(dependencies, cluster, objects);
  const exists = (name: string): boolean => ownSecret(dependencies, cluster, name) !== undefined;
  const hasSecretsFor = (layout: SecretLayout): boolean =>
    secretNames(cluster, secretsForLayouts([layout], state.size)).every(exists);
  const [desired, needed] = [desiredSecretLayout(state), memberSecrets(state)];
  const layout = hasSecretsFor(desired) ? desired : (interimLayout(state) ?? desired);
  const names = secretNames(cluster, needed);
  const stored = storedMemberSecrets(dependencies, cluster).map(({ metadata }) => metadata.name);
  const replicas = objects.statefulSet?.spec?.replicas ?? 0;
  const futureOrdinals = state.template === "PerMember" ? ORDINALS.slice(replicas) : [];
  return {
    needed,
    // The shared Secret stays until each member has its own, because it is the only record of the CAs that members
    // trust.
    unused: hasSecretsFor(desired) ? stored.filter((name) => !names.includes(name)) : [],
    mounted: state.template === "PerMember" ? ORDINALS.slice(0, replicas) : [],
    layout,
    allExist: hasSecretsFor(layout),
    firstOrdinalWithoutCertificate: futureOrdinals.find(
      (ordinal) => !exists(memberSecretName(cluster.metadata.name, ordinal)),
    ),
  };
}

/** Returns the names of the Secrets that the members need, whether or not they exist. */
export function neededSecretNames(dependencies: Caches, cluster: EtcdCluster): readonly string[] {
  const objects = clusterObjects(dependencies.informers, cluster);
  return secretNames(cluster, memberSecrets(layoutState(dependencies, cluster, objects)));
}

function secretNames({ metadata: { name } }: EtcdCluster, { hasShared, ordinals }: MemberSecrets): readonly string[] {
  const shared = hasShared ? [certificateSecretName(name, "Members")] : [];
  return [...shared, ...ordinals.map((ordinal) => memberSecretName(name, ordinal))];
}

function layoutState(
  dependencies: Caches,
  cluster: EtcdCluster,
  { statefulSet, pods, claims }: ClusterObjects,
): LayoutState {
  const { metadata, status } = cluster;
  // Count pods, claims and status entries. A hibernated member has only its claim, and a member that has also lost its
  // claim is still in the status.
  //
  // A removed member's terminating claim and its status entry do not count. They outlast the pod, so the member's
  // Secret would be deleted only after the cluster was reported as ready.
  const retainedClaims = claims.filter(({ claim }) => claim.metadata.deletionTimestamp === undefined);
  const members = status?.members?.filter(({ id }) => id !== undefined) ?? [];
  const ordinals = [
    ...[...pods, ...retainedClaims].map(({ ordinal }) => ordinal),
    ...members.flatMap(({ name }) => ordinalOfPod(metadata.name, name) ?? []),
  ];
  // The entries in `status.members` disappear with the pods, but `status.voters` remains.
  const counts = [memberOrdinals(cluster, { claims }), statefulSet?.spec?.replicas ?? 0, status?.voters ?? 0];
  const shared = certificateSecret(dependencies, cluster, "Members");
  return {
    template: podSecretLayout(statefulSet?.spec?.template),
    pods: pods.flatMap(({ pod }) => (belongsToCluster(pod, metadata.uid) ? (podSecretLayout(pod) ?? []) : [])),
    canFallBackToShared: !statefulSet && shared !== undefined && shared.metadata.deletionTimestamp === undefined,
    canSign: canSign(dependencies, cluster),
    size: Math.max(1, ...counts, ...ordinals.map((ordinal) => ordinal + 1)),
  };
}

/**
 * Checks whether the operator can sign per-member certificates that every client of the shared certificate would
 * accept.
 */
function canSign(dependencies: Caches, cluster: EtcdCluster): boolean {
  if (cluster.spec.tls?.secrets) return false;
  const shared = parseLeafCertificate(certificateData(dependencies, cluster, "Members"));
  if (!shared) return true;
  const cas = parseClusterCAs(certificateData(dependencies, cluster, "Authority"));
  return cas !== undefined && canReissueSafely(cas, shared, dependencies.clock.unixMs());
}
