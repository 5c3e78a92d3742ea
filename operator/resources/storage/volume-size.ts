import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { quantityValue } from "../../types/schema/quantity.ts";

const toBytes = (size: string): number => quantityValue(size) ?? 0;

/** Checks whether the operator replaces the volumes that do not match `spec.storage`. */
export function renewsVolumes({ spec }: EtcdCluster): boolean {
  return spec.storage.renewal === "Automatic";
}

/**
 * Returns the size that every member's volume should have: `spec.storage.size`, or the larger size that `autoGrow` has
 * reached. If the operator replaces volumes, the result is at most `largestVolumeSize`.
 */
export function desiredVolumeSize(cluster: EtcdCluster): string {
  const [requested, grown] = [String(cluster.spec.storage.size), cluster.status?.autoGrowSize];
  if (grown === undefined || toBytes(grown) <= toBytes(requested)) return requested;
  const largest = largestVolumeSize(cluster);
  return renewsVolumes(cluster) && toBytes(grown) > toBytes(largest) ? largest : grown;
}

/** Returns the largest size that the spec allows: `storage.size`, or `autoGrow.limit` if that is larger. */
export function largestVolumeSize({ spec: { storage } }: EtcdCluster): string {
  const [size, limit] = [String(storage.size), String(storage.autoGrow?.limit ?? 0)];
  return toBytes(limit) > toBytes(size) ? limit : size;
}

/**
 * Returns the backend quota of a cluster that uses or has used `autoGrow`. Returns undefined for any other cluster, or
 * if the spec sets a quota. The quota is half of the volume size, and the 8 GiB limit of the default quota does not
 * apply. It decreases only when the volumes are replaced by smaller ones.
 */
export function grownQuotaBytes(cluster: EtcdCluster, diskBytes: number, currentBytes = 0): number | undefined {
  const { spec, status } = cluster;
  const hasUsedAutoGrow = spec.storage.autoGrow !== undefined || status?.autoGrowSize !== undefined;
  if (!hasUsedAutoGrow || spec.server.quotaBackendBytes !== undefined) return undefined;
  return Math.max(Math.min(currentBytes, quotaCeilingBytes(cluster, diskBytes)), Math.floor(diskBytes / 2));
}

/**
 * Returns the upper bound for a default quota that the pods already run with. The bound drops as soon as the first
 * volume has been replaced by a smaller one. There is no bound if the operator does not replace volumes.
 */
export function quotaCeilingBytes(cluster: EtcdCluster, diskBytes: number): number {
  if (!renewsVolumes(cluster)) return Infinity;
  return Math.floor(Math.max(diskBytes, toBytes(desiredVolumeSize(cluster))) / 2);
}
