import { leafIn } from "../../certificates/leaf-in.ts";
import { officeIn } from "../../certificates/succession.ts";
import { signsUnnoticed } from "../../plan/tls/ca-rotation.ts";
import {
  interimLayout,
  memberSecrets,
  ORDINALS,
  secretsOf,
  wantedLayout,
  type LayoutState,
  type MemberSecrets,
  type SecretLayout,
} from "../../resources/member-secrets.ts";
import { isOfCluster } from "../../resources/pod-template.ts";
import { secretLayoutOf } from "../../resources/tls-mode.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { certificateSecretName, memberSecretName, ordinalOfPod } from "../../types/names.ts";
import { certificateData, certificateSecret, ownSecret, storedMemberSecrets } from "./certificate-secret.ts";
import { clusterObjects, type ClusterObjects } from "../cluster/cluster-objects.ts";
import type { ControllerWorld } from "../controller-world.ts";

type Caches = Pick<ControllerWorld, "informers" | "clock">;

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
  readonly areThere: boolean;
  /** The first ordinal beyond the StatefulSet whose pod would find no certificate; undefined: there is none. */
  readonly firstUncertified: number | undefined;
}

/** A cluster's StatefulSet, pods and claims, with the state of its member Secrets. */
export interface ObjectsWithSecrets extends ClusterObjects {
  readonly secrets: ObservedMemberSecrets;
}

/** Reads a cluster's objects and its member Secrets from the caches together, so that they are consistent. */
export function objectsWithSecrets(world: Caches, cluster: EtcdCluster): ObjectsWithSecrets {
  const objects = clusterObjects(world.informers, cluster);
  return { ...objects, secrets: observeMemberSecrets(world, cluster, objects) };
}

/** Looks which Secrets the members have, and which they need. */
function observeMemberSecrets(world: Caches, cluster: EtcdCluster, objects: ClusterObjects): ObservedMemberSecrets {
  const state = layoutState(world, cluster, objects);
  const isThere = (name: string): boolean => ownSecret(world, cluster, name) !== undefined;
  const has = (layout: SecretLayout): boolean => namesOf(cluster, secretsOf([layout], state.size)).every(isThere);
  const [wanted, needed] = [wantedLayout(state), memberSecrets(state)];
  const layout = has(wanted) ? wanted : (interimLayout(state) ?? wanted);
  const names = namesOf(cluster, needed);
  const stored = storedMemberSecrets(world, cluster).map(({ metadata }) => metadata.name);
  const replicas = objects.statefulSet?.spec?.replicas ?? 0;
  const beyond = state.template === "PerMember" ? ORDINALS.slice(replicas) : [];
  return {
    needed,
    // The shared one stays until each member has its own: nothing else says whom members trust.
    spare: has(wanted) ? stored.filter((name) => !names.includes(name)) : [],
    mounted: state.template === "PerMember" ? ORDINALS.slice(0, replicas) : [],
    layout,
    areThere: has(layout),
    firstUncertified: beyond.find((ordinal) => !isThere(memberSecretName(cluster.metadata.name, ordinal))),
  };
}

/** Names of the Secrets that members need, be they there or not. */
export function neededSecretNames(world: Caches, cluster: EtcdCluster): readonly string[] {
  const objects = clusterObjects(world.informers, cluster);
  return namesOf(cluster, memberSecrets(layoutState(world, cluster, objects)));
}

function namesOf({ metadata: { name } }: EtcdCluster, { hasShared, ordinals }: MemberSecrets): readonly string[] {
  const shared = hasShared ? [certificateSecretName(name, "Members")] : [];
  return [...shared, ...ordinals.map((ordinal) => memberSecretName(name, ordinal))];
}

function layoutState(world: Caches, cluster: EtcdCluster, { statefulSet, pods, claims }: ClusterObjects): LayoutState {
  const { metadata, spec, status } = cluster;
  // A member that sleeps has only its claim, and one that has lost that too is still in the status. What a member that has
  // left leaves behind does not count: it outlasts the pod, and its Secret would go after the cluster was called ready.
  const kept = claims.filter(({ claim }) => claim.metadata.deletionTimestamp === undefined);
  const members = status?.members?.filter(({ id }) => id !== undefined) ?? [];
  const ordinals = [
    ...[...pods, ...kept].map(({ ordinal }) => ordinal),
    ...members.flatMap(({ name }) => ordinalOfPod(metadata.name, name) ?? []),
  ];
  // The rows of the status go with the pods, the number of voters stays.
  const counts = [spec.replicas, statefulSet?.spec?.replicas ?? 0, status?.voters ?? 0];
  const shared = certificateSecret(world, cluster, "Members");
  return {
    template: secretLayoutOf(statefulSet?.spec?.template),
    pods: pods.flatMap(({ pod }) => (isOfCluster(pod, metadata.uid) ? (secretLayoutOf(pod) ?? []) : [])),
    canFallBack: !statefulSet && shared !== undefined && shared.metadata.deletionTimestamp === undefined,
    canSign: canSign(world, cluster),
    size: Math.max(1, ...counts, ...ordinals.map((ordinal) => ordinal + 1)),
  };
}

function canSign(world: Caches, cluster: EtcdCluster): boolean {
  if (cluster.spec.tls?.secrets) return false;
  const shared = leafIn(certificateData(world, cluster, "Members"));
  if (!shared) return true;
  const office = officeIn(certificateData(world, cluster, "Authority"));
  return office !== undefined && signsUnnoticed(office, shared, world.clock.unixMs());
}
