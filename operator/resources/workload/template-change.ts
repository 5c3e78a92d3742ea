import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { desiredEtcdRelease } from "../pod/etcd-release.ts";
import type { SecretLayout } from "../tls/member-secrets.ts";
import type { Platform } from "../platform.ts";
import { podTemplate, type PreservedSettings } from "../pod/pod-template.ts";
import { quotaFromCommand } from "../pod/server-arguments.ts";
import { isFromTemplate } from "./template-hash.ts";
import { matchesTemplateSource, type RolloutCause } from "./template-source.ts";
import { grownQuotaBytes, quotaCeilingBytes } from "../storage/volume-size.ts";

/** A StatefulSet that there is, as far as its pod template goes. */
export interface ExistingStatefulSet {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec?: {
    readonly template: {
      readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
      readonly spec?: {
        readonly serviceAccountName?: string;
        readonly containers: readonly { readonly command?: readonly string[] }[];
      };
    };
  };
}

/** What is to become of the pod template of a StatefulSet that there is. */
export interface TemplateChange {
  /** Who wants another one: the cluster's spec, or only the operator, which is another one. */
  readonly cause: "None" | RolloutCause;
  /** Who wanted the one that there is. */
  readonly lastCause: RolloutCause;
  readonly preserved: PreservedSettings;
}

/** What decides about the template beside the spec. */
export interface TemplateState {
  readonly diskBytes: number;
  /** How the next pods take clients: the way to what the spec says has steps. */
  readonly tlsMode?: TlsMode;
  /** Where they have their certificates from. */
  readonly layout?: SecretLayout;
}

/**
 * Compares the template with the one that the spec gives now. The ServiceAccount stays. The default quota is not reason enough
 * for another template: it follows the size of the disks (`diskBytes`) when pods are restarted for something else.
 * With `autoGrow`, and for smaller volumes, it follows at once.
 */
export function templateChange(
  cluster: EtcdCluster,
  platform: Platform,
  statefulSet: ExistingStatefulSet,
  { diskBytes, tlsMode = "Disabled", layout = "Shared" }: TemplateState,
): TemplateChange {
  const { annotations = {} } = statefulSet.metadata;
  const source = annotations[ANNOTATIONS.templateSource];
  const isSameSpec = source === undefined || matchesTemplateSource(cluster, source, tlsMode);
  const lastCause: RolloutCause = annotations[ANNOTATIONS.rolloutCause] === "Operator" ? "Operator" : "Spec";
  const { serviceAccountName: account, containers = [] } = statefulSet.spec?.template.spec ?? {};
  const currentBytes = quotaFromCommand(containers[0]?.command ?? []);
  const grownBytes = grownQuotaBytes(cluster, diskBytes, currentBytes);
  const ceilingBytes = quotaCeilingBytes(cluster, diskBytes);
  const loweredBytes = (currentBytes ?? 0) > ceilingBytes ? ceilingBytes : undefined;
  const immediateBytes = (cluster.spec.storage.autoGrow && grownBytes) ?? loweredBytes;
  const preservedBytes = immediateBytes ?? (isSameSpec ? currentBytes : undefined);
  const freshSettings = (): PreservedSettings => ({
    quota: grownBytes === undefined ? { diskBytes } : { preservedBytes: grownBytes },
    release: desiredEtcdRelease(cluster, statefulSet.spec?.template),
    ...(account !== undefined && { account }),
    ...(tlsMode !== "Disabled" && { tlsMode, layout }),
  });
  const preserved = preservedBytes === undefined ? freshSettings() : { ...freshSettings(), quota: { preservedBytes } };
  const isUpToDate = isFromTemplate(podTemplate(cluster, platform, preserved).metadata, statefulSet.spec?.template);
  if (isUpToDate) return { cause: "None", lastCause, preserved };
  const isResized = immediateBytes !== undefined && immediateBytes !== currentBytes;
  return { cause: isSameSpec && !isResized ? "Operator" : "Spec", lastCause, preserved: freshSettings() };
}
