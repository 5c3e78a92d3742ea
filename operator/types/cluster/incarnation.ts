import type { EtcdCluster } from "./etcd-cluster.ts";
import { LABELS } from "../names.ts";
import type { PendingAccess } from "./pending-access.ts";

/**
 * Returns the ID of the cluster's current incarnation, which the API calls `life`. An incarnation is the cluster's data
 * from its creation or an in-place restore until the next such restore. The ID of the first incarnation is the
 * EtcdCluster's UID.
 *
 * A member never starts on a volume of another incarnation, so the former members cannot run alongside the new ones.
 */
export function incarnationOf({ metadata, status }: Pick<EtcdCluster, "metadata" | "status">): string {
  return status?.life ?? metadata.uid;
}

/** Returns the ID of the incarnation that an in-place restore starts. */
export function incarnationAfterRestore(clusterUid: string, restoreUid: string): string {
  return `${clusterUid}.${restoreUid}`;
}

/** Checks whether no in-place restore or recovery has started this incarnation. */
export function isFirstIncarnation(incarnation: string): boolean {
  return !incarnation.includes(".");
}

/**
 * Returns the label that distinguishes the pods of this incarnation from earlier ones. The first incarnation has no
 * label.
 */
export function incarnationLabels({ status }: Pick<EtcdCluster, "status">): Readonly<Record<string, string>> {
  // Use only the restore's UID, because two UIDs are too long for a label value.
  return status?.life === undefined ? {} : { [LABELS.life]: status.life.slice(status.life.indexOf(".") + 1) };
}

/**
 * Checks whether an incarnation, current or former, belongs to the EtcdCluster with this UID. Returns false for an
 * incarnation of an earlier EtcdCluster of the same name.
 */
export function isIncarnationOf(clusterUid: string, incarnation: string): boolean {
  return incarnation === clusterUid || incarnation.startsWith(incarnationAfterRestore(clusterUid, ""));
}

/**
 * Checks whether a cluster has data, or had data before an in-place restore. Such a cluster may have clients that rely
 * on its current settings.
 */
export function wasBootstrapped({ status }: Pick<EtcdCluster, "status">): boolean {
  return status?.clusterID !== undefined || status?.life !== undefined;
}

/** Returns `status.pendingAccess` if it is about the cluster's current data, and not about data that another restore has replaced. */
export function pendingAccess(cluster: EtcdCluster): PendingAccess | undefined {
  const pending = cluster.status?.pendingAccess;
  return pending?.life === incarnationOf(cluster) ? pending : undefined;
}
