import type { EtcdCluster } from "../types/etcd-cluster.ts";
import type { TlsMode } from "../types/tls-schema.ts";
import { ANNOTATIONS } from "../types/names.ts";
import { wantedRelease } from "./etcd-release.ts";
import type { SecretLayout } from "./member-secrets.ts";
import type { Platform } from "./platform.ts";
import { podTemplate, type SettledParts } from "./pod-template.ts";
import { quotaOf } from "./server-arguments.ts";
import { isFromTemplate } from "./template-hash.ts";
import { isSpecOf, type RolloutCause } from "./template-source.ts";
import { grownQuotaBytes, quotaCeilingBytes } from "./volume-size.ts";

/** A StatefulSet that there is, as far as its pod template goes. */
export interface ExistingSet {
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
  readonly by: "None" | RolloutCause;
  /** Who wanted the one that there is. */
  readonly last: RolloutCause;
  readonly settled: SettledParts;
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
  set: ExistingSet,
  { diskBytes, tlsMode = "Disabled", layout = "Shared" }: TemplateState,
): TemplateChange {
  const { annotations = {} } = set.metadata;
  const source = annotations[ANNOTATIONS.templateSource];
  const isSameSpec = source === undefined || isSpecOf(cluster, source, tlsMode);
  const last: RolloutCause = annotations[ANNOTATIONS.rolloutCause] === "Operator" ? "Operator" : "Spec";
  const { serviceAccountName: account, containers = [] } = set.spec?.template.spec ?? {};
  const currentBytes = quotaOf(containers[0]?.command ?? []);
  const grownBytes = grownQuotaBytes(cluster, diskBytes, currentBytes);
  const ceilingBytes = quotaCeilingBytes(cluster, diskBytes);
  const loweredBytes = (currentBytes ?? 0) > ceilingBytes ? ceilingBytes : undefined;
  const followedBytes = (cluster.spec.storage.autoGrow && grownBytes) ?? loweredBytes;
  const keptBytes = followedBytes ?? (isSameSpec ? currentBytes : undefined);
  const fresh = (): SettledParts => ({
    quota: grownBytes === undefined ? { diskBytes } : { keptBytes: grownBytes },
    release: wantedRelease(cluster, set.spec?.template),
    ...(account !== undefined && { account }),
    ...(tlsMode !== "Disabled" && { tlsMode, layout }),
  });
  const settled = keptBytes === undefined ? fresh() : { ...fresh(), quota: { keptBytes } };
  const isAsWanted = isFromTemplate(podTemplate(cluster, platform, settled).metadata, set.spec?.template);
  if (isAsWanted) return { by: "None", last, settled };
  const isResized = followedBytes !== undefined && followedBytes !== currentBytes;
  return { by: isSameSpec && !isResized ? "Operator" : "Spec", last, settled: fresh() };
}
