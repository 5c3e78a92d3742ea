import type { Claim, Cluster, StatefulSet } from "../../../plan/cluster/observation.ts";
import { quotaBytes } from "../../../resources/pod/server-arguments.ts";
import { isSuperseded, isTemplateOutdated, renewalCause } from "../../../resources/storage/volume-renewal.ts";
import { grownQuotaBytes, renewsVolumes, desiredVolumeSize } from "../../../resources/storage/volume-size.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { quantityValue } from "../../../types/schema/quantity.ts";
import type { ClusterObjects, StoredClaim } from "../cluster-objects.ts";

/** The settings that decide whether and how the operator replaces the cluster's volumes. */
export function renewalSettings(
  cluster: EtcdCluster,
  { claims }: ClusterObjects,
): Pick<Cluster, "renewsVolumes" | "newQuotaBytes"> {
  const mode = renewsVolumes(cluster) ? { renewsVolumes: true } : {};
  if (claims.every(({ claim }) => renewalCause(cluster, claim) === undefined)) return mode;
  const diskBytes = quantityValue(desiredVolumeSize(cluster)) ?? 0;
  return { ...mode, newQuotaBytes: grownQuotaBytes(cluster, diskBytes) ?? quotaBytes(cluster.spec, { diskBytes }) };
}

/** How a claim compares with `spec.storage`. */
export function claimRenewal(cluster: EtcdCluster, claim: StoredClaim): Pick<Claim, "renewalCause" | "isSuperseded"> {
  const cause = renewalCause(cluster, claim);
  return {
    ...(cause !== undefined && { renewalCause: cause }),
    ...(isSuperseded(cluster, claim) && { isSuperseded: true }),
  };
}

/** How the StatefulSet's claim template compares with `spec.storage`. */
export function claimTemplateState(
  cluster: EtcdCluster,
  { statefulSet, claims }: ClusterObjects,
): Pick<StatefulSet, "hasOutdatedClaimTemplate"> {
  const template = statefulSet?.spec?.volumeClaimTemplates?.[0];
  const stored = claims.map(({ claim }) => claim);
  return template && isTemplateOutdated(cluster, template, stored) ? { hasOutdatedClaimTemplate: true } : {};
}
