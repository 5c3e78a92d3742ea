import { POD_UID_VARIABLE } from "../../types/names.ts";
import { admittedRequests } from "../../types/limit-range.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdClusterTemplate } from "../../types/cluster/etcd-cluster-spec.ts";
import type { PodSecurity, PodSpec, Resources, Volume } from "../kubernetes-objects.ts";
import { memberResources } from "../pod/member-resources.ts";
import { nodeConstraints } from "../pod/placement.ts";
import type { Platform } from "../platform.ts";
import { CONTAINER_SECURITY, podSecurity } from "../pod/pod-security.ts";
import type { StoreAccess } from "./store-access.ts";

/** The fields of a cluster's spec that apply to the pods of its Jobs. */
export type JobSettings = Pick<
  EtcdClusterTemplate,
  "image" | "scheduling" | "podMetadata" | "podSecurityContext" | "serviceAccount" | "env"
>;

/** The inputs of a pod that accesses a store. */
export interface StorePodInputs {
  /** The name of the pod's container. */
  readonly name: string;
  readonly command: readonly string[];
  readonly store: EtcdBackupStore;
  readonly access: StoreAccess;
  /** Whether the pod reads or writes a member's files, for which it needs the members' user and group IDs. */
  readonly mountsMemberVolume?: boolean;
  /** The cluster's spec, if there is a cluster. The pod runs on the nodes that the members may run on. */
  readonly cluster?: JobSettings;
  readonly resources?: Resources | undefined;
}

/**
 * Keeps a ServiceAccount without a role from falling back to the node's role, which is never intended and would hide
 * the misconfiguration.
 */
const DISABLE_NODE_ROLE_ENV = [{ name: "AWS_EC2_METADATA_DISABLED", value: "true" }] as const;
const DEFAULT_REQUESTS = { cpu: "50m", memory: "128Mi" };

/** Tells a container that serves its state which callers to answer. */
export const POD_UID_ENV = { name: POD_UID_VARIABLE, valueFrom: { fieldRef: { fieldPath: "metadata.uid" } } } as const;

/** Returns the requests and limits that a store sets for its Jobs. */
export function jobResources({ spec }: EtcdBackupStore): Resources | undefined {
  return memberResources(spec.jobs ?? {});
}

/**
 * Builds the pod of a Job that accesses a store. It runs the operator's image regardless of the members' image. Any
 * other image would get the store's credentials, and might not support the command.
 */
export function storeJobPod(inputs: StorePodInputs, platform: Platform): PodSpec {
  const { name, command, access, cluster } = inputs;
  const resources = inputs.resources ?? { requests: admittedRequests(DEFAULT_REQUESTS, platform.limitRules) };
  const pullSecrets = cluster?.image.pullSecrets ?? [];
  const { jobs } = inputs.store.spec;
  const serviceAccountName = access.serviceAccountName ?? jobs?.serviceAccountName ?? cluster?.serviceAccount?.name;
  const securityContext = jobSecurity(inputs, platform);
  const volumes =
    securityContext.fsGroupChangePolicy === "Always" ? access.volumes.map(withWritableClaim) : access.volumes;
  const env = [...(access.serviceAccountName === undefined ? [] : DISABLE_NODE_ROLE_ENV), ...(cluster?.env ?? [])];
  return {
    ...(serviceAccountName !== undefined && { serviceAccountName }),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    // Each attempt runs in its own pod, so that its termination message can be read.
    restartPolicy: "Never",
    terminationGracePeriodSeconds: 10,
    securityContext,
    ...(cluster && nodeConstraints(cluster.scheduling)),
    ...(pullSecrets.length > 0 && { imagePullSecrets: pullSecrets }),
    containers: [
      {
        name,
        image: platform.image,
        imagePullPolicy: cluster?.image.pullPolicy ?? "IfNotPresent",
        command,
        ...(env.length > 0 && { env }),
        resources,
        securityContext: CONTAINER_SECURITY,
        terminationMessagePolicy: "FallbackToLogsOnError",
        volumeMounts: [{ name: "tmp", mountPath: "/tmp" }, ...access.volumeMounts],
      },
    ],
    volumes: [{ name: "tmp", emptyDir: {} }, ...volumes],
  };
}

/** Returns the security context of a volume store's own Jobs, or undefined if the store is no volume or sets no IDs. */
export function volumeStoreSecurity({ spec }: EtcdBackupStore, platform: Platform): PodSecurity | undefined {
  const ids = spec.jobs?.podSecurityContext;
  return spec.persistentVolumeClaim && ids && podSecurity(platform, ids);
}

/**
 * Returns the security context of a Job's pod. A pod that mounts a member's volume keeps the cluster's IDs, but also
 * gets the group access that the store's other Jobs have.
 */
function jobSecurity({ store, cluster, mountsMemberVolume }: StorePodInputs, platform: Platform): PodSecurity {
  if (!mountsMemberVolume)
    return podSecurity(platform, store.spec.jobs?.podSecurityContext ?? cluster?.podSecurityContext);
  const { fsGroup, fsGroupChangePolicy } = volumeStoreSecurity(store, platform) ?? {};
  return {
    ...podSecurity(platform, cluster?.podSecurityContext),
    ...(fsGroup !== undefined && { supplementalGroups: [fsGroup] }),
    ...(fsGroupChangePolicy === "Always" && { fsGroupChangePolicy }),
  };
}

/**
 * Lets the kubelet give the pod's group access to a claim's files, which another user may have written. It skips a
 * read-only claim. The container's mount stays read-only.
 */
function withWritableClaim(volume: Volume): Volume {
  if (!("persistentVolumeClaim" in volume)) return volume;
  return { ...volume, persistentVolumeClaim: { claimName: volume.persistentVolumeClaim.claimName } };
}
