import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdClusterTemplate } from "../../types/cluster/etcd-cluster-spec.ts";
import type { PodSpec, Resources } from "../kubernetes-objects.ts";
import { memberResources } from "../pod/member-resources.ts";
import { nodeConstraints } from "../pod/placement.ts";
import type { Platform } from "../platform.ts";
import { CONTAINER_SECURITY, podSecurity } from "../pod/pod-security.ts";
import type { StoreAccess } from "./store-access.ts";

/** What a pod does that works on a store. */
export interface StorePodInputs {
  /** Of its container. */
  readonly name: string;
  readonly command: readonly string[];
  readonly access: StoreAccess;
  /** It runs where the members may run, if there are any to be. */
  readonly cluster?: Pick<EtcdClusterTemplate, "image" | "scheduling">;
  readonly resources?: Resources | undefined;
}

/** A ServiceAccount without a role would use the node's: that is nobody's wish, and hides the mistake. */
const DISABLE_NODE_ROLE_ENV = [{ name: "AWS_EC2_METADATA_DISABLED", value: "true" }] as const;
const DEFAULT_RESOURCES = { requests: { cpu: "50m", memory: "128Mi" } } as const;

/** The requests and limits that a store sets for its Jobs. */
export function jobResources({ spec }: EtcdBackupStore): Resources | undefined {
  return memberResources(spec.jobs ?? {});
}

/**
 * The pod of a Job that speaks to a store. It runs the operator's image, whatever the members run: another one would get the
 * store's keys, and may not know the command.
 */
export function storeJobPod(inputs: StorePodInputs, platform: Platform): PodSpec {
  const { name, command, access, cluster, resources = DEFAULT_RESOURCES } = inputs;
  const pullSecrets = cluster?.image.pullSecrets ?? [];
  return {
    ...(access.serviceAccountName !== undefined && { serviceAccountName: access.serviceAccountName }),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    // Each try is a pod of its own, so that its last words can be read.
    restartPolicy: "Never",
    terminationGracePeriodSeconds: 10,
    securityContext: podSecurity(platform),
    ...(cluster && nodeConstraints(cluster.scheduling)),
    ...(pullSecrets.length > 0 && { imagePullSecrets: pullSecrets }),
    containers: [
      {
        name,
        image: platform.image,
        imagePullPolicy: cluster?.image.pullPolicy ?? "IfNotPresent",
        command,
        ...(access.serviceAccountName !== undefined && { env: DISABLE_NODE_ROLE_ENV }),
        resources,
        securityContext: CONTAINER_SECURITY,
        terminationMessagePolicy: "FallbackToLogsOnError",
        volumeMounts: [{ name: "tmp", mountPath: "/tmp" }, ...access.volumeMounts],
      },
    ],
    volumes: [{ name: "tmp", emptyDir: {} }, ...access.volumes],
  };
}
