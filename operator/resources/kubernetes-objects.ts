import type * as k8s from "@kubernetes/client-node";
import type { UserEnvVar } from "../types/cluster-spec/env-schema.ts";
import type { JsonOf } from "../types/json-of.ts";

/** A type of the client library, in which some fields are required or have fewer values. */
type Narrowed<T, Fields> = Omit<JsonOf<T>, keyof Fields> & Readonly<Fields>;

/** An object that the operator writes. Every field that it leaves out keeps its Kubernetes default. */
type Owned<ApiVersion, Kind, Fields> = Readonly<
  { apiVersion: ApiVersion; kind: Kind; metadata: OwnedObjectMeta } & Fields
>;

export type Labels = Readonly<Record<string, string>>;
export type Quantities = Readonly<Record<string, string>>;
export type Affinity = JsonOf<k8s.V1Affinity>;
export type OwnerReference = JsonOf<k8s.V1OwnerReference>;
export type PolicyPort = JsonOf<k8s.V1NetworkPolicyPort>;
export type Probe = JsonOf<k8s.V1Probe>;
export type Resources = JsonOf<k8s.V1ResourceRequirements>;
export type Toleration = JsonOf<k8s.V1Toleration>;
export type TopologySpread = JsonOf<k8s.V1TopologySpreadConstraint>;
export type Volume = JsonOf<k8s.V1Volume>;
export type VolumeMount = JsonOf<k8s.V1VolumeMount>;

export type ConfigMap = Owned<"v1", "ConfigMap", { data: Labels }>;
export type CertificateSecret = Owned<"v1", "Secret", { type: "kubernetes.io/tls"; data: Labels }>;
export type Job = Owned<"batch/v1", "Job", { spec: Narrowed<k8s.V1JobSpec, { template: PodTemplate }> }>;
export type NetworkPolicy = Owned<"networking.k8s.io/v1", "NetworkPolicy", { spec: NetworkPolicySpec }>;
export type PodDisruptionBudget = Owned<
  "policy/v1",
  "PodDisruptionBudget",
  { spec: JsonOf<k8s.V1PodDisruptionBudgetSpec> }
>;
export type Service = Owned<"v1", "Service", { spec: JsonOf<k8s.V1ServiceSpec> }>;
export type ServiceAccount = Owned<"v1", "ServiceAccount", { automountServiceAccountToken: false }>;
export type StatefulSet = Owned<"apps/v1", "StatefulSet", { spec: StatefulSetSpec }>;

/** The metadata of an object that the operator owns. */
export interface OwnedObjectMeta {
  readonly name: string;
  readonly namespace: string;
  readonly labels: Labels;
  readonly annotations?: Labels;
  readonly ownerReferences: readonly OwnerReference[];
}

type StatefulSetSpec = Narrowed<
  k8s.V1StatefulSetSpec,
  {
    replicas: number;
    podManagementPolicy: "Parallel";
    updateStrategy: { readonly type: "OnDelete" };
    persistentVolumeClaimRetentionPolicy: { readonly whenDeleted: "Retain"; readonly whenScaled: "Retain" };
    template: PodTemplate;
    volumeClaimTemplates: readonly ClaimTemplate[];
  }
>;

/** The client library calls a rule's field `from` by the name `_from`. A rule without it allows all sources. */
type NetworkPolicySpec = Narrowed<
  k8s.V1NetworkPolicySpec,
  { ingress: readonly { readonly from?: JsonOf<k8s.V1NetworkPolicyPeer[]>; readonly ports: readonly PolicyPort[] }[] }
>;

export interface Claim extends Omit<ClaimTemplate, "metadata"> {
  readonly metadata: { readonly name: string; readonly namespace: string; readonly labels: Labels };
}

export interface ClaimTemplate {
  readonly apiVersion: "v1";
  readonly kind: "PersistentVolumeClaim";
  readonly metadata: { readonly name: string; readonly labels: Labels; readonly annotations?: Labels };
  readonly spec: Narrowed<
    k8s.V1PersistentVolumeClaimSpec,
    { resources: { readonly requests: { readonly storage: string } } }
  >;
}

export interface PodTemplate {
  readonly metadata: { readonly labels: Labels; readonly annotations?: Labels };
  readonly spec: PodSpec;
}

/** A pod or a pod template. */
export interface PodWithEnvironment {
  readonly spec?: { readonly containers: readonly { readonly env?: readonly { readonly name: string }[] }[] };
}

/** The required fields here and in the types below keep every pod unprivileged, and without a token. */
export type PodSpec = Narrowed<
  k8s.V1PodSpec,
  {
    automountServiceAccountToken: false;
    enableServiceLinks: false;
    securityContext: PodSecurity;
    initContainers?: readonly Container[];
    containers: readonly Container[];
    volumes: readonly Volume[];
  }
>;

export type PodSecurity = Narrowed<
  k8s.V1PodSecurityContext,
  { runAsNonRoot: true; seccompProfile: { readonly type: "RuntimeDefault" } }
>;

export type ContainerSecurity = Narrowed<
  k8s.V1SecurityContext,
  { allowPrivilegeEscalation: false; readOnlyRootFilesystem: true; capabilities: { readonly drop: readonly ["ALL"] } }
>;

export type Container = Narrowed<
  k8s.V1Container,
  {
    image: string;
    command: readonly string[];
    env?: readonly (EnvVar | UserEnvVar)[];
    securityContext: ContainerSecurity;
    terminationMessagePolicy: "FallbackToLogsOnError";
    volumeMounts: readonly VolumeMount[];
  }
>;

/**
 * A variable of the operator. It never comes from a Secret, because a process's environment is visible to anyone who can
 * inspect the process, and to all of its child processes.
 */
export type EnvVar =
  | { readonly name: string; readonly value: string }
  | { readonly name: string; readonly valueFrom: { readonly fieldRef: { readonly fieldPath: string } } };
