import type { Claim, Cluster, StatefulSet } from "../../../plan/cluster/observation.ts";
import { quotaBytes } from "../../../resources/pod/server-arguments.ts";
import { isSuperseded, isTemplateOutdated, renewalCause } from "../../../resources/storage/volume-renewal.ts";
import { grownQuotaBytes, renewsVolumes, desiredVolumeSize } from "../../../resources/storage/volume-size.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { quantityValue } from "../../../types/schema/quantity.ts";
import type { ClusterObjects, StoredClaim } from "../cluster-objects.ts";

/**
 * Returns the settings for volume renewal, in which the operator replaces members one at a time to give them new
 * volumes.
 */
export function renewalSettings(
  cluster: EtcdCluster,
  { claims }: ClusterObjects,
): Pick<Cluster, "renewsVolumes" | "newQuotaBytes"> {
  const mode = renewsVolumes(cluster) ? { renewsVolumes: true } : {};
  if (claims.every(({ claim }) => renewalCause(cluster, claim) === undefined)) return mode;
  const diskBytes = quantityValue(desiredVolumeSize(cluster)) ?? 0;
  return { ...mode, newQuotaBytes: grownQuotaBytes(cluster, diskBytes) ?? quotaBytes(cluster.spec, { diskBytes }) };
}

/**
 * Compares a claim with `spec.storage`. Returns why its volume must be replaced, if it must, and whether it was created
 * for settings that have since changed.
 */
export function claimRenewal(cluster: EtcdCluster, claim: StoredClaim): Pick<Claim, "renewalCause" | "isSuperseded"> {
  const cause = renewalCause(cluster, claim);
  return {
    ...(cause !== undefined && { renewalCause: cause }),
    ...(isSuperseded(cluster, claim) && { isSuperseded: true }),
  };
}

/** Returns whether the StatefulSet's claim template is outdated compared with `spec.storage`. */
export function claimTemplateState(
  cluster: EtcdCluster,
  { statefulSet, claims }: ClusterObjects,
): Pick<StatefulSet, "hasOutdatedClaimTemplate"> {
  const template = statefulSet?.spec?.volumeClaimTemplates?.[0];
  const stored = claims.map(({ claim }) => claim);
  return template && isTemplateOutdated(cluster, template, stored) ? { hasOutdatedClaimTemplate: true } : {};
}
