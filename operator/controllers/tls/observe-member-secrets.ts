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
import { clusterObjects, type ClusterObjects } from "../cluster/cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";

type Caches = Pick<ControllerDependencies, "informers" | "clock">;

/** The state of the members' certificate Secrets: which are needed, which are spare, and which pods mount them. */
export interface ObservedMemberSecrets {
  readonly needed: MemberSecrets;
  /** Names of those that are there beside them. */
  readonly spare: readonly string[];
  /** The ordinals whose pods read a Secret of their own already. */
  readonly mounted: readonly number[];
  /** What the next pods mount. */
  readonly layout: SecretLayout;
  /** Whether all of that is there. */
  readonly allExist: boolean;
  /** The first ordinal beyond the StatefulSet whose pod would find no certificate; undefined: there is none. */
  readonly firstUncertified: number | undefined;
}

/** A cluster's StatefulSet, pods and claims, with the state of its member Secrets. */
export interface ObjectsWithSecrets extends ClusterObjects {
  readonly secrets: ObservedMemberSecrets;
}

/** Reads a cluster's objects and its member Secrets from the caches together, so that they are consistent. */
export function objectsWithSecrets(dependencies: Caches, cluster: EtcdCluster): ObjectsWithSecrets {
  const objects = clusterObjects(dependencies.informers, cluster);
  return { ...objects, secrets: observeMemberSecrets(dependencies, cluster, objects) };
}

/** Looks which Secrets the members have, and which they need. */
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
    // The shared one stays until each member has its own: nothing else says whom members trust.
    spare: hasSecretsFor(desired) ? stored.filter((name) => !names.includes(name)) : [],
    mounted: state.template === "PerMember" ? ORDINALS.slice(0, replicas) : [],
    layout,
    allExist: hasSecretsFor(layout),
    firstUncertified: futureOrdinals.find((ordinal) => !exists(memberSecretName(cluster.metadata.name, ordinal))),
  };
}

/** Names of the Secrets that members need, be they there or not. */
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
  const { metadata, spec, status } = cluster;
  // A member that sleeps has only its claim, and one that has lost that too is still in the status. What a member that has
  // left leaves behind does not count: it outlasts the pod, and its Secret would go after the cluster was called ready.
  const retainedClaims = claims.filter(({ claim }) => claim.metadata.deletionTimestamp === undefined);
  const members = status?.members?.filter(({ id }) => id !== undefined) ?? [];
  const ordinals = [
    ...[...pods, ...retainedClaims].map(({ ordinal }) => ordinal),
    ...members.flatMap(({ name }) => ordinalOfPod(metadata.name, name) ?? []),
  ];
  // The rows of the status go with the pods, the number of voters stays.
  const counts = [spec.replicas, statefulSet?.spec?.replicas ?? 0, status?.voters ?? 0];
  const shared = certificateSecret(dependencies, cluster, "Members");
  return {
    template: podSecretLayout(statefulSet?.spec?.template),
    pods: pods.flatMap(({ pod }) => (belongsToCluster(pod, metadata.uid) ? (podSecretLayout(pod) ?? []) : [])),
    canFallBack: !statefulSet && shared !== undefined && shared.metadata.deletionTimestamp === undefined,
    canSign: canSign(dependencies, cluster),
    size: Math.max(1, ...counts, ...ordinals.map((ordinal) => ordinal + 1)),
  };
}

function canSign(dependencies: Caches, cluster: EtcdCluster): boolean {
  if (cluster.spec.tls?.secrets) return false;
  const shared = parseLeafCertificate(certificateData(dependencies, cluster, "Members"));
  if (!shared) return true;
  const cas = parseClusterCAs(certificateData(dependencies, cluster, "Authority"));
  return cas !== undefined && canReissueSafely(cas, shared, dependencies.clock.unixMs());
}
