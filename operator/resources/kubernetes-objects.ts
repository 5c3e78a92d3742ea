import type { AccessPeer } from "../types/cluster-spec/access-schema.ts";
import type { NodeAffinity } from "../types/cluster-spec/node-affinity-schema.ts";
import type { UserEnvVar } from "../types/cluster-spec/env-schema.ts";
import type { PodAffinity } from "../types/cluster-spec/pod-affinity-schema.ts";

/**
 * The metadata of an object that the operator owns. The types in this file contain only the fields that the operator
 * writes. All other fields keep their Kubernetes defaults.
 */
export interface OwnedObjectMeta {
  readonly name: string;
  readonly namespace: string;
  readonly labels: Labels;
  readonly annotations?: Labels;
  readonly ownerReferences: readonly OwnerReference[];
}

export type Labels = Readonly<Record<string, string>>;

export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: true;
  readonly blockOwnerDeletion?: true;
}

export interface LabelSelector {
  readonly matchLabels: Labels;
}

export interface StatefulSet {
  readonly apiVersion: "apps/v1";
  readonly kind: "StatefulSet";
  readonly metadata: OwnedObjectMeta;
  readonly spec: {
    readonly replicas: number;
    readonly serviceName: string;
    readonly podManagementPolicy: "Parallel";
    readonly updateStrategy: { readonly type: "OnDelete" };
    readonly revisionHistoryLimit: number;
    readonly persistentVolumeClaimRetentionPolicy: { readonly whenDeleted: "Retain"; readonly whenScaled: "Retain" };
    readonly selector: LabelSelector;
    readonly template: PodTemplate;
    readonly volumeClaimTemplates: readonly ClaimTemplate[];
  };
}

export interface Claim extends Omit<ClaimTemplate, "metadata"> {
  readonly metadata: { readonly name: string; readonly namespace: string; readonly labels: Labels };
}

export interface ClaimTemplate {
  readonly apiVersion: "v1";
  readonly kind: "PersistentVolumeClaim";
  readonly metadata: { readonly name: string; readonly labels: Labels; readonly annotations?: Labels };
  readonly spec: {
    readonly accessModes: readonly ["ReadWriteOnce"];
    readonly volumeMode: "Filesystem";
    readonly storageClassName?: string;
    readonly resources: { readonly requests: { readonly storage: string } };
  };
}

export interface PodTemplate {
  readonly metadata: { readonly labels: Labels; readonly annotations?: Labels };
  readonly spec: PodSpec;
}

/** A pod or a pod template. */
export interface PodWithEnvironment {
  readonly spec?: { readonly containers: readonly { readonly env?: readonly { readonly name: string }[] }[] };
}

export interface PodSpec {
  readonly serviceAccountName?: string;
  readonly automountServiceAccountToken: false;
  readonly enableServiceLinks: false;
  readonly restartPolicy?: "Always" | "Never";
  readonly terminationGracePeriodSeconds: number;
  readonly securityContext: PodSecurity;
  readonly initContainers?: readonly Container[];
  readonly containers: readonly Container[];
  readonly volumes: readonly Volume[];
  readonly affinity?: Affinity;
  readonly topologySpreadConstraints?: readonly TopologySpread[];
  readonly nodeSelector?: Labels;
  readonly tolerations?: readonly Toleration[];
  readonly priorityClassName?: string;
  readonly imagePullSecrets?: readonly { readonly name: string }[];
}

export interface PodSecurity {
  readonly runAsNonRoot: true;
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly fsGroup?: number;
  readonly supplementalGroups?: readonly number[];
  readonly fsGroupChangePolicy: "OnRootMismatch" | "Always";
  readonly seccompProfile: { readonly type: "RuntimeDefault" };
}

export interface ContainerSecurity {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly allowPrivilegeEscalation: false;
  readonly readOnlyRootFilesystem: true;
  readonly capabilities: { readonly drop: readonly ["ALL"] };
}

export interface Container {
  readonly name: string;
  readonly image: string;
  readonly imagePullPolicy: "IfNotPresent" | "Always" | "Never";
  readonly command: readonly string[];
  readonly env?: readonly (EnvVar | UserEnvVar)[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number; readonly protocol: "TCP" }[];
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly startupProbe?: Probe;
  readonly resources?: Resources;
  readonly securityContext: ContainerSecurity;
  readonly terminationMessagePolicy: "FallbackToLogsOnError";
  readonly volumeMounts: readonly VolumeMount[];
}

/**
 * A variable of the operator. It never comes from a Secret, because a process's environment is visible to anyone who can
 * inspect the process, and to all of its child processes.
 */
export type EnvVar =
  | { readonly name: string; readonly value: string }
  | { readonly name: string; readonly valueFrom: { readonly fieldRef: { readonly fieldPath: string } } };

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

export interface Resources {
  readonly requests?: Quantities;
  readonly limits?: Quantities;
}

export type Quantities = Readonly<Record<string, string>>;

export interface VolumeMount {
  readonly name: string;
  readonly mountPath: string;
  readonly subPath?: string;
  readonly readOnly?: true;
}

interface EphemeralClaim extends Pick<ClaimTemplate, "spec"> {
  readonly metadata: { readonly labels: Labels };
}

export type Volume =
  | { readonly name: string; readonly emptyDir: Readonly<Record<string, never>> }
  | { readonly name: string; readonly ephemeral: { readonly volumeClaimTemplate: EphemeralClaim } }
  | { readonly name: string; readonly secret: FileProjection & { readonly secretName: string } }
  | { readonly name: string; readonly projected: { readonly sources: readonly TokenSource[] } }
  | {
      readonly name: string;
      readonly projected: { readonly defaultMode: number; readonly sources: readonly SecretSource[] };
    }
  | { readonly name: string; readonly configMap: FileProjection & { readonly name: string } }
  | { readonly name: string; readonly persistentVolumeClaim: { readonly claimName: string; readonly readOnly?: true } };

/** A token of the pod's ServiceAccount that only the given audience accepts. */
export interface TokenSource {
  readonly serviceAccountToken: { readonly audience: string; readonly path: string };
}

/** The files of an optional Secret. */
export interface SecretSource {
  readonly secret: {
    readonly name: string;
    readonly optional: true;
    readonly items: NonNullable<FileProjection["items"]>;
  };
}

/** The projection of a Secret or a ConfigMap into files. */
export interface FileProjection {
  readonly defaultMode: number;
  /** The keys to mount. Defaults to all keys. */
  readonly items?: readonly { readonly key: string; readonly path: string }[];
  /**
   * Whether the pod starts even if the object is missing. Otherwise the kubelet waits, and reports the cause only in
   * events.
   */
  readonly optional?: true;
}

export interface Affinity {
  readonly nodeAffinity?: NodeAffinity;
  readonly podAffinity?: PodAffinity;
  readonly podAntiAffinity?: PodAffinity;
}

export interface TopologySpread {
  readonly topologyKey: string;
  readonly maxSkew: number;
  readonly whenUnsatisfiable: "ScheduleAnyway" | "DoNotSchedule";
  readonly nodeTaintsPolicy?: "Honor" | "Ignore";
  readonly minDomains?: number;
  readonly labelSelector: LabelSelector;
}

export interface Toleration {
  readonly key?: string;
  readonly operator?: "Equal" | "Exists";
  readonly value?: string;
  readonly effect?: "NoSchedule" | "PreferNoSchedule" | "NoExecute";
  readonly tolerationSeconds?: number;
}

export interface Service {
  readonly apiVersion: "v1";
  readonly kind: "Service";
  readonly metadata: OwnedObjectMeta;
  readonly spec: {
    readonly type: "ClusterIP" | "NodePort" | "LoadBalancer";
    readonly clusterIP?: "None";
    readonly publishNotReadyAddresses?: true;
    readonly selector: Labels;
    readonly ports: readonly {
      readonly name: string;
      readonly port: number;
      readonly targetPort: string;
      readonly protocol: "TCP";
      readonly nodePort?: number;
    }[];
    readonly externalTrafficPolicy?: "Cluster" | "Local";
    readonly loadBalancerClass?: string;
    readonly loadBalancerSourceRanges?: readonly string[];
  };
}

export interface ConfigMap {
  readonly apiVersion: "v1";
  readonly kind: "ConfigMap";
  readonly metadata: OwnedObjectMeta;
  readonly data: Labels;
}

/** A Secret with a certificate and its private key. */
export interface CertificateSecret {
  readonly apiVersion: "v1";
  readonly kind: "Secret";
  readonly metadata: OwnedObjectMeta;
  readonly type: "kubernetes.io/tls";
  readonly data: Labels;
}

export interface ServiceAccount {
  readonly apiVersion: "v1";
  readonly kind: "ServiceAccount";
  readonly metadata: OwnedObjectMeta;
  readonly automountServiceAccountToken: false;
}

export interface PodDisruptionBudget {
  readonly apiVersion: "policy/v1";
  readonly kind: "PodDisruptionBudget";
  readonly metadata: OwnedObjectMeta;
  readonly spec: {
    readonly minAvailable: number;
    readonly unhealthyPodEvictionPolicy: "AlwaysAllow" | "IfHealthyBudget";
    readonly selector: LabelSelector;
  };
}

export interface NetworkPolicy {
  readonly apiVersion: "networking.k8s.io/v1";
  readonly kind: "NetworkPolicy";
  readonly metadata: OwnedObjectMeta;
  readonly spec: {
    readonly podSelector: LabelSelector;
    readonly policyTypes: readonly ["Ingress"];
    /** Each rule allows the sources in `from`, or all sources if `from` is omitted. */
    readonly ingress: readonly {
      readonly from?: readonly AccessPeer[];
      readonly ports: readonly PolicyPort[];
    }[];
  };
}

export interface PolicyPort {
  readonly port: number;
  readonly protocol: "TCP";
}

export interface Job {
  readonly apiVersion: "batch/v1";
  readonly kind: "Job";
  readonly metadata: OwnedObjectMeta;
  readonly spec: {
    readonly backoffLimit: number;
    readonly activeDeadlineSeconds: number;
    readonly ttlSecondsAfterFinished?: number;
    readonly podFailurePolicy: { readonly rules: readonly PodFailureRule[] };
    readonly template: PodTemplate;
  };
}

/** A rule for how a Job handles a failed pod. The first matching rule applies. */
export type PodFailureRule =
  | {
      readonly action: "FailJob";
      readonly onExitCodes: {
        /** If undefined, the rule applies to every container. */
        readonly containerName?: string;
        readonly operator: "In";
        readonly values: readonly number[];
      };
    }
  | {
      readonly action: "Ignore";
      readonly onPodConditions: readonly { readonly type: "DisruptionTarget"; readonly status: "True" }[];
    };
