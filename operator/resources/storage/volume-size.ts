import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { quantityValue } from "../../types/schema/quantity.ts";

const toBytes = (size: string): number => quantityValue(size) ?? 0;

/** Whether the operator replaces the volumes that do not match `spec.storage`. */
export function renewsVolumes({ spec }: EtcdCluster): boolean {
  return spec.storage.renewal === "Automatic";
}

/** The size that every member's volume should have: `spec.storage.size`, or what `autoGrow` has made of it. */
export function desiredVolumeSize(cluster: EtcdCluster): string {
  const [requested, grown] = [String(cluster.spec.storage.size), cluster.status?.autoGrowSize];
  if (grown === undefined || toBytes(grown) <= toBytes(requested)) return requested;
  const largest = largestVolumeSize(cluster);
  return renewsVolumes(cluster) && toBytes(grown) > toBytes(largest) ? largest : grown;
}

/** The largest size that the spec allows: `storage.size`, or `autoGrow.limit` if that is more. */
export function largestVolumeSize({ spec: { storage } }: EtcdCluster): string {
  const [size, limit] = [String(storage.size), String(storage.autoGrow?.limit ?? 0)];
  return toBytes(limit) > toBytes(size) ? limit : size;
}

/**
 * The quota of a cluster that uses `autoGrow` or has used it, and undefined for any other. It is half of the volumes,
 * without the default's upper limit. It falls only when the volumes are replaced by smaller ones.
 */
export function grownQuotaBytes(cluster: EtcdCluster, diskBytes: number, currentBytes = 0): number | undefined {
  const { spec, status } = cluster;
  const hasUsedAutoGrow = spec.storage.autoGrow !== undefined || status?.autoGrowSize !== undefined;
  if (!hasUsedAutoGrow || spec.server.quotaBackendBytes !== undefined) return undefined;
  return Math.max(Math.min(currentBytes, quotaCeilingBytes(cluster, diskBytes)), Math.floor(diskBytes / 2));
}

/** The most that a default quota may keep. It falls as soon as a renewal has made the first smaller volume. */
export function quotaCeilingBytes(cluster: EtcdCluster, diskBytes: number): number {
  if (!renewsVolumes(cluster)) return Infinity;
  return Math.floor(Math.max(diskBytes, toBytes(desiredVolumeSize(cluster))) / 2);
}
