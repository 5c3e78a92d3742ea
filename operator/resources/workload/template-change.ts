import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { incarnationOf } from "../../types/cluster/incarnation.ts";
import { hasPolicy } from "../../types/cluster/policy-file.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import type { SecretLayout } from "../tls/member-secrets.ts";
import type { Platform } from "../platform.ts";
import { hasJumpHold } from "../pod/jump-hold.ts";
import { belongsToIncarnation, podTemplate, type PodSettings, type PreservedSettings } from "../pod/pod-template.ts";
import { mountsPolicy } from "../pod/policy-mount.ts";
import { quotaFromCommand } from "../pod/server-arguments.ts";
import { isFromTemplate } from "./template-hash.ts";
import { matchesTemplateSource, type RolloutCause } from "./template-source.ts";
import { grownQuotaBytes, quotaCeilingBytes } from "../storage/volume-size.ts";
import { managedAccountName } from "./service-account.ts";

/** The fields of an existing StatefulSet that concern its pod template. */
export interface ExistingStatefulSet {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec?: {
    readonly replicas?: number;
    readonly template: {
      readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
      readonly spec?: {
        readonly serviceAccountName?: string;
        readonly containers: readonly {
          readonly image?: string;
          readonly command?: readonly string[];
          readonly env?: readonly { readonly name: string }[];
        }[];
      };
    };
  };
}

/** The change that the pod template of an existing StatefulSet needs. */
export interface TemplateChange {
  /**
   * The cause of the change: the cluster's spec, or only a change of the operator itself. None if the template is up to
   * date.
   */
  readonly cause: "None" | RolloutCause;
  /** The cause of the change that produced the existing template. */
  readonly lastCause: RolloutCause;
  readonly preserved: PreservedSettings;
}

/** The state, other than the spec, that the template depends on. */
export interface TemplateState {
  readonly diskBytes: number;
  readonly settings?: PodSettings;
  /** The TLS mode of the next pods. It can differ from the spec, because the mode changes in steps. */
  readonly tlsMode?: TlsMode;
  /** The layout of the Secrets that the next pods mount. */
  readonly layout?: SecretLayout;
  /** Whether the spec has a policy and its ConfigMap exists. */
  readonly canMountPolicy?: boolean;
  /** Whether the revision has yet to jump above that of the successor in `spec.ignoreSuccessor`. */
  readonly awaitsJump?: boolean;
}

/**
 * Compares the existing template with the one that the current spec produces. The name of the operator's
 * ServiceAccount is always preserved.
 *
 * A different default quota alone does not change the template. The quota adjusts to the volume size (`diskBytes`) when
 * the pods restart for another reason. With `autoGrow`, and for smaller volumes, it adjusts immediately.
 *
 * Likewise, the mount of a policy that has no entries left stays until the pods restart for another reason.
 *
 * The hold before a revision jump is added only while no pod of this data runs, so that no rollout spreads it.
 */
export function templateChange(
  cluster: EtcdCluster,
  platform: Platform,
  statefulSet: ExistingStatefulSet,
  {
    diskBytes,
    settings,
    tlsMode = "Disabled",
    layout = "Shared",
    canMountPolicy = false,
    awaitsJump = false,
  }: TemplateState,
): TemplateChange {
  const { annotations = {} } = statefulSet.metadata;
  const source = annotations[ANNOTATIONS.templateSource];
  const isSameSpec = source === undefined || matchesTemplateSource(cluster, source, tlsMode);
  const lastCause: RolloutCause = annotations[ANNOTATIONS.rolloutCause] === "Operator" ? "Operator" : "Spec";
  const { containers = [] } = statefulSet.spec?.template.spec ?? {};
  const serviceAccountName = managedAccountName(statefulSet.spec?.template);
  const currentBytes = quotaFromCommand(containers[0]?.command ?? []);
  const grownBytes = grownQuotaBytes(cluster, diskBytes, currentBytes);
  const ceilingBytes = quotaCeilingBytes(cluster, diskBytes);
  const loweredBytes = (currentBytes ?? 0) > ceilingBytes ? ceilingBytes : undefined;
  const immediateQuotaBytes = (cluster.spec.storage.autoGrow && grownBytes) ?? loweredBytes;
  const preservedBytes = immediateQuotaBytes ?? (isSameSpec ? currentBytes : undefined);
  const hasPolicyMount = mountsPolicy(statefulSet.spec?.template);
  const hadHold = hasJumpHold(statefulSet.spec?.template);
  const isStopped =
    statefulSet.spec?.replicas === 0 || !belongsToIncarnation(statefulSet.spec?.template ?? {}, incarnationOf(cluster));
  const holdsUntilJump = awaitsJump && (hadHold || isStopped);
  const freshSettings = (): PreservedSettings => ({
    quota: grownBytes === undefined ? { diskBytes } : { preservedBytes: grownBytes },
    ...(settings && { settings }),
    ...((canMountPolicy || (hasPolicyMount && hasPolicy(cluster.spec))) && { policy: true }),
    ...(holdsUntilJump && { holdsUntilJump }),
    ...(serviceAccountName !== undefined && { serviceAccountName }),
    ...(tlsMode !== "Disabled" && { tlsMode, layout }),
  });
  const preserved = {
    ...freshSettings(),
    ...(preservedBytes !== undefined && { quota: { preservedBytes } }),
    ...(hasPolicyMount && { policy: true }),
  };
  const isUpToDate = isFromTemplate(podTemplate(cluster, platform, preserved).metadata, statefulSet.spec?.template);
  if (isUpToDate) return { cause: "None", lastCause, preserved };
  const isResized = immediateQuotaBytes !== undefined && immediateQuotaBytes !== currentBytes;
  const gainsPolicy = canMountPolicy && !hasPolicyMount;
  return {
    cause: isSameSpec && !isResized && !gainsPolicy && holdsUntilJump === hadHold ? "Operator" : "Spec",
    lastCause,
    preserved: freshSettings(),
  };
}
