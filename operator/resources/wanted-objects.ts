import type { EtcdCluster } from "../types/etcd-cluster.ts";
import { memberObjectName } from "../types/names.ts";
import { type ClaimGrowth, type ClaimSize, claimGrowth } from "./claim-growth.ts";
import type { RecordPatch } from "./claim-record.ts";
import { clientService } from "./client-service.ts";
import { clusterCertificates, type WantedCertificate } from "./cluster-certificates.ts";
import { connectionConfig, type ConnectionState } from "./connection-config.ts";
import { headlessService } from "./headless-service.ts";
import type {
  ConfigMap,
  NetworkPolicy,
  PodDisruptionBudget,
  Service,
  ServiceAccount,
  StatefulSet,
} from "./kubernetes-objects.ts";
import type { MemberSecrets } from "./member-secrets.ts";
import { networkPolicy } from "./network-policy.ts";
import type { Platform } from "./platform.ts";
import { podDisruptionBudget } from "./pod-disruption-budget.ts";
import { serviceAccount } from "./service-account.ts";
import { type StatefulSetState, statefulSet } from "./stateful-set.ts";

/** What the objects of a cluster depend on beside its spec. */
export interface ClusterState {
  /** Undefined: the plan has yet to make the StatefulSet, or what it needs is not there. */
  readonly statefulSet: StatefulSetState | undefined;
  /** Whether the members are behind a NetworkPolicy if the spec says nothing of it. */
  readonly isRestricted: boolean;
  /** Whether the policy that there is lets everybody read metrics. */
  readonly areMetricsOpen: boolean;
  /** Undefined: nobody wants or uses TLS. */
  readonly tls: TlsState | undefined;
  /** Names of the members' Secrets that are there, and that no member needs any more. */
  readonly spareSecrets: readonly string[];
  readonly connection: ConnectionState;
  /** The claims that there are: the StatefulSet makes them, the operator lets them grow. */
  readonly claims: readonly NamedClaim[];
  /** Whether the client Service may select pods by their life: those of earlier releases lack the label. */
  readonly selectsLife: boolean;
  /** Whether it may leave out the members that are about to be removed. */
  readonly selectsServing: boolean;
  /** How many pods have to stay ready when some are evicted. */
  readonly minAvailable: number;
  readonly names: { readonly account: string; readonly budget: string };
}

/** How far TLS between clients and members is. */
export interface TlsState {
  /** Whether all members take clients with it, so that applications may be told how. */
  readonly isServed: boolean;
  /** Whether there is an authority, without which no other certificate can be made. */
  readonly hasAuthority: boolean;
  /** Where clients outside of Kubernetes reach the members: their certificate names it. */
  readonly outsideHosts: readonly string[];
  readonly members: MemberSecrets;
  /** The ordinals whose pods read a Secret of their own already. */
  readonly mounted: readonly number[];
}

/** A claim that there is. */
export interface NamedClaim extends ClaimSize {
  readonly metadata: { readonly name: string };
}

/** An object as it should be. */
export type WantedPart =
  /** Without a certificate there should be none. */
  | { readonly kind: "Secret"; readonly name: string; readonly certificate: WantedCertificate | undefined }
  | { readonly kind: "ServiceAccount"; readonly name: string; readonly object: ServiceAccount }
  | { readonly kind: "Service"; readonly name: string; readonly object: Service }
  | { readonly kind: "ConfigMap"; readonly name: string; readonly object: ConfigMap }
  /** Without an object there should be none. */
  | { readonly kind: "NetworkPolicy"; readonly name: string; readonly object: NetworkPolicy | undefined }
  /** The same. */
  | { readonly kind: "PodDisruptionBudget"; readonly name: string; readonly object: PodDisruptionBudget | undefined }
  | { readonly kind: "StatefulSet"; readonly name: string; readonly object: StatefulSet }
  /** Without a patch it is up to date. */
  | { readonly kind: "ClaimRecord"; readonly name: string; readonly patch: RecordPatch | undefined }
  /** The same. */
  | { readonly kind: "Pod"; readonly name: string; readonly patch: object | undefined }
  /** Without growth it is large enough. */
  | { readonly kind: "PersistentVolumeClaim"; readonly name: string; readonly growth: ClaimGrowth | undefined };

/** An operator that runs outside of Kubernetes cannot say from where it comes, and leaves the policies as they are. */
function policyPart(
  cluster: EtcdCluster,
  { podNamespace }: Platform,
  { isRestricted, areMetricsOpen }: ClusterState,
): readonly WantedPart[] {
  if (podNamespace === undefined) return [];
  const object = networkPolicy(cluster, { isRestricted, areMetricsOpen, operatorNamespace: podNamespace });
  return [{ kind: "NetworkPolicy", name: memberObjectName(cluster.metadata.name), object }];
}

/**
 * Before the members: their pods wait for the Secret. Those that nobody uses any more stay: applications may have them mounted.
 * Those that no pod reads yet come last, for a quota may not have room for all.
 */
function certificateParts(
  cluster: EtcdCluster,
  { clusterDomain }: Platform,
  { tls }: ClusterState,
): readonly WantedPart[] {
  if (!tls) return [];
  const canBeMade = tls.hasAuthority || cluster.spec.tls?.secrets !== undefined;
  const isAhead = ({ ordinal }: WantedCertificate): boolean => ordinal !== undefined && !tls.mounted.includes(ordinal);
  return clusterCertificates(cluster, tls.outsideHosts, tls.members, clusterDomain)
    .filter(({ purpose }) => purpose === "Authority" || (canBeMade && (purpose !== "Connection" || tls.isServed)))
    .toSorted((a, b) => Number(isAhead(a)) - Number(isAhead(b)))
    .map((certificate) => ({ kind: "Secret", name: certificate.secret, certificate }));
}

/** All that a cluster should have beside its pods, in the order in which it is made. */
export function wantedObjects(cluster: EtcdCluster, platform: Platform, state: ClusterState): readonly WantedPart[] {
  const account = serviceAccount(cluster, state.names.account);
  const services = [headlessService(cluster), clientService(cluster, state.selectsLife, state.selectsServing)];
  const connection = connectionConfig(cluster, state.connection);
  const budget = podDisruptionBudget(cluster, state.names.budget, state.minAvailable);
  const set = state.statefulSet && statefulSet(cluster, platform, state.statefulSet);
  return [
    { kind: "ServiceAccount", name: account.metadata.name, object: account },
    ...services.map((object) => ({ kind: "Service", name: object.metadata.name, object }) as const),
    ...policyPart(cluster, platform, state),
    ...certificateParts(cluster, platform, state),
    { kind: "ConfigMap", name: connection.metadata.name, object: connection },
    { kind: "PodDisruptionBudget", name: state.names.budget, object: budget },
    ...(set ? [{ kind: "StatefulSet", name: set.metadata.name, object: set } as const] : []),
    ...state.spareSecrets.map((name) => ({ kind: "Secret", name, certificate: undefined }) as const),
    ...state.claims.map((claim) => {
      return { kind: "PersistentVolumeClaim", name: claim.metadata.name, growth: claimGrowth(cluster, claim) } as const;
    }),
  ];
}
