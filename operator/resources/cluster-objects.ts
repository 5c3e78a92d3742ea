import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { memberObjectName, policyConfigName, POLICY_FILE_KEY } from "../types/names.ts";
import { type ClaimGrowth, type ClaimSize, claimGrowth } from "./storage/claim-growth.ts";
import type { RecordPatch } from "./storage/claim-record.ts";
import { clientService } from "./network/client-service.ts";
import { clusterCertificates, type DesiredCertificate } from "./tls/cluster-certificates.ts";
import { connectionConfig, type ConnectionState } from "./network/connection-config.ts";
import { headlessService } from "./network/headless-service.ts";
import { memberEndpointsEntry } from "./network/member-endpoints.ts";
import type {
  Claim,
  ConfigMap,
  NetworkPolicy,
  PodDisruptionBudget,
  Service,
  ServiceAccount,
  StatefulSet,
} from "./kubernetes-objects.ts";
import type { MemberSecrets } from "./tls/member-secrets.ts";
import { networkPolicy } from "./network/network-policy.ts";
import type { Platform } from "./platform.ts";
import { podDisruptionBudget } from "./workload/pod-disruption-budget.ts";
import { serviceAccount } from "./workload/service-account.ts";
import { type StatefulSetState, statefulSet } from "./workload/stateful-set.ts";
import { ownedMetadata } from "./owned-metadata.ts";
import type { Settings } from "../types/cluster/settings-schema.ts";

/** The state, other than the spec, that a cluster's desired objects depend on. */
export interface ClusterState {
  /** Undefined if the planner has yet to create the StatefulSet, or if a prerequisite of the StatefulSet is missing. */
  readonly statefulSet: StatefulSetState | undefined;
  readonly settings: Settings;
  /** Undefined if TLS is neither requested nor in use. */
  readonly tls: TlsState | undefined;
  /** The names of existing member Secrets that are not needed any more. */
  readonly unusedSecrets: readonly string[];
  readonly connection: ConnectionState;
  /** The policy file for the members. If `text` is undefined, an existing ConfigMap should be deleted. */
  readonly policyConfig?: { readonly text: string | undefined } | undefined;
  /** The existing PersistentVolumeClaims. The StatefulSet creates them, and the operator expands them. */
  readonly claims: readonly NamedClaim[];
  /**
   * Whether the client Service may select pods by their incarnation label, which distinguishes the pods after an
   * in-place restore from those before it. A stored pod may lack the label until it restarts, and must keep its clients.
   */
  readonly selectsIncarnation: boolean;
  /** Whether the client Service may exclude the members that are about to be removed. */
  readonly selectsServing: boolean;
  /** How many pods must stay ready during evictions. */
  readonly minAvailable: number;
  /** How many pods must stay for the last copies of the data, ready or not. */
  readonly minAvailableForCopies: number;
  /** Whether a pod or the pod template uses the operator's ServiceAccount. */
  readonly usesManagedAccount?: boolean;
  readonly names: { readonly account: string; readonly budget: string };
}

/** The state of TLS between clients and members. */
export interface TlsState {
  /** Whether all members accept TLS clients, so that the connection Secret can be published to applications. */
  readonly isAcceptedByAllMembers: boolean;
  /** Whether the CA exists. No other certificate can be issued without it. */
  readonly hasCA: boolean;
  /** The hosts at which clients outside Kubernetes reach the members. The members' certificates include these hosts. */
  readonly externalHosts: readonly string[];
  readonly members: MemberSecrets;
  /** The ordinals whose pods already mount their own Secret. */
  readonly mountedOrdinals: readonly number[];
}

/** An existing claim. */
export interface NamedClaim extends ClaimSize {
  readonly metadata: ClaimSize["metadata"] & { readonly name: string };
}

/** The desired state of one object. */
export type DesiredObject =
  /** If `certificate` is undefined, the Secret should not exist. */
  | { readonly kind: "Secret"; readonly name: string; readonly certificate: DesiredCertificate | undefined }
  /** If `object` is undefined, the ServiceAccount should not exist. */
  | { readonly kind: "ServiceAccount"; readonly name: string; readonly object: ServiceAccount | undefined }
  | { readonly kind: "Service"; readonly name: string; readonly object: Service }
  /** If `object` is undefined, the ConfigMap should not exist. */
  | { readonly kind: "ConfigMap"; readonly name: string; readonly object: ConfigMap | undefined }
  /** If `object` is undefined, the NetworkPolicy should not exist. */
  | { readonly kind: "NetworkPolicy"; readonly name: string; readonly object: NetworkPolicy | undefined }
  /** If `object` is undefined, the PodDisruptionBudget should not exist. */
  | { readonly kind: "PodDisruptionBudget"; readonly name: string; readonly object: PodDisruptionBudget | undefined }
  | { readonly kind: "StatefulSet"; readonly name: string; readonly object: StatefulSet }
  /** The annotations that record the cluster's settings on a claim. If `patch` is undefined, they are up to date. */
  | { readonly kind: "ClaimRecord"; readonly name: string; readonly patch: RecordPatch | undefined }
  /** If `patch` is undefined, the pod is up to date. */
  | { readonly kind: "Pod"; readonly name: string; readonly patch: object | undefined }
  /** The patches for the objects of one kind whose inherited entries are outdated. `name` is the kind's plural. */
  | {
      readonly kind: "InheritedMetadata";
      readonly name: string;
      readonly patches: readonly { readonly name: string; readonly patch: object }[];
    }
  /** The patches for the certificate Secrets that lack a claim among their owners. */
  | {
      readonly kind: "SecretOwners";
      readonly name: string;
      readonly patches: readonly { readonly name: string; readonly patch: object }[];
    }
  /** A missing claim that the operator creates in place of the StatefulSet. */
  | { readonly kind: "NewClaim"; readonly name: string; readonly object: Claim }
  /** If `growth` is undefined, the claim is not to be expanded. */
  | { readonly kind: "PersistentVolumeClaim"; readonly name: string; readonly growth: ClaimGrowth | undefined };

/**
 * Returns the desired NetworkPolicy. An operator that runs outside Kubernetes cannot write a rule that admits its own
 * traffic, so it leaves the policy unchanged.
 */
function desiredNetworkPolicy(
  cluster: EtcdCluster,
  { podNamespace }: Platform,
  { settings }: ClusterState,
): readonly DesiredObject[] {
  if (podNamespace === undefined) return [];
  const object = settings.networkPolicy ? networkPolicy(cluster, podNamespace) : undefined;
  return [{ kind: "NetworkPolicy", name: memberObjectName(cluster.metadata.name), object }];
}

/**
 * Returns the desired certificate Secrets. They come before the StatefulSet, because its pods wait for them. Secrets
 * that have become unused are kept, because applications may have them mounted. Member Secrets that no pod mounts yet
 * come last, because a ResourceQuota may not allow all of them.
 */
function desiredCertificateSecrets(
  cluster: EtcdCluster,
  { clusterDomain }: Platform,
  { tls, connection }: ClusterState,
): readonly DesiredObject[] {
  if (!tls) return [];
  const canIssue = tls.hasCA || cluster.spec.tls?.secrets !== undefined;
  const isNotMountedYet = ({ ordinal }: DesiredCertificate): boolean =>
    ordinal !== undefined && !tls.mountedOrdinals.includes(ordinal);
  const memberEndpoints = memberEndpointsEntry(cluster.metadata, connection.ordinals, true);
  return clusterCertificates(cluster, tls.externalHosts, tls.members, clusterDomain)
    .filter(
      ({ purpose }) =>
        purpose === "Authority" || (canIssue && (purpose !== "Connection" || tls.isAcceptedByAllMembers)),
    )
    .map((certificate) =>
      certificate.purpose === "Connection"
        ? { ...certificate, extraData: { ...certificate.extraData, ...memberEndpoints } }
        : certificate,
    )
    .toSorted((a, b) => Number(isNotMountedYet(a)) - Number(isNotMountedYet(b)))
    .map((certificate) => ({ kind: "Secret", name: certificate.secret, certificate }));
}

/** Returns the operator's ServiceAccount. If the spec names another, it stays until the last pod has stopped using it. */
function desiredServiceAccount(
  cluster: EtcdCluster,
  { names, usesManagedAccount }: ClusterState,
): readonly DesiredObject[] {
  const provided = cluster.spec.serviceAccount?.name;
  if (provided === names.account) return [];
  const object = provided === undefined || usesManagedAccount ? serviceAccount(cluster, names.account) : undefined;
  return [{ kind: "ServiceAccount", name: names.account, object }];
}

function desiredPolicyConfig(cluster: EtcdCluster, state: ClusterState): readonly DesiredObject[] {
  if (!state.policyConfig) return [];
  const { text } = state.policyConfig;
  const object = text === undefined ? undefined : policyConfig(cluster, text);
  return [{ kind: "ConfigMap", name: policyConfigName(cluster.metadata.name), object }];
}

/** Builds every object that a cluster should have, other than its pods, in the order of creation. */
export function buildClusterObjects(
  cluster: EtcdCluster,
  platform: Platform,
  state: ClusterState,
): readonly DesiredObject[] {
  const services = [headlessService(cluster), clientService(cluster, state.selectsIncarnation, state.selectsServing)];
  const connection = connectionConfig(cluster, state.connection);
  const { names, minAvailable, minAvailableForCopies, settings } = state;
  const budget = podDisruptionBudget(
    cluster,
    names.budget,
    minAvailable,
    settings.protectSurvivors,
    minAvailableForCopies,
  );
  const desiredStatefulSet = state.statefulSet && statefulSet(cluster, platform, state.statefulSet);
  return [
    ...desiredServiceAccount(cluster, state),
    ...services.map((object) => ({ kind: "Service", name: object.metadata.name, object }) as const),
    ...desiredNetworkPolicy(cluster, platform, state),
    ...desiredCertificateSecrets(cluster, platform, state),
    { kind: "ConfigMap", name: connection.metadata.name, object: connection },
    ...desiredPolicyConfig(cluster, state),
    { kind: "PodDisruptionBudget", name: state.names.budget, object: budget },
    ...(desiredStatefulSet
      ? [{ kind: "StatefulSet", name: desiredStatefulSet.metadata.name, object: desiredStatefulSet } as const]
      : []),
    ...state.unusedSecrets.map((name) => ({ kind: "Secret", name, certificate: undefined }) as const),
    ...state.claims.map((claim) => {
      return { kind: "PersistentVolumeClaim", name: claim.metadata.name, growth: claimGrowth(cluster, claim) } as const;
    }),
  ];
}

/** Builds the ConfigMap that holds the members' policy file. `text` must be valid, or no member could start. */
function policyConfig(cluster: EtcdCluster, text: string): ConfigMap {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: ownedMetadata(cluster, policyConfigName(cluster.metadata.name)),
    data: { [POLICY_FILE_KEY]: text },
  };
}
