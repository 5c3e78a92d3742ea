import type { EtcdCluster } from "./etcd-cluster.ts";
import { LABELS } from "../names.ts";

/**
 * What the members' volumes belong to: the EtcdCluster's UID, until a restore in place begins another life under the same
 * name. Members start on no volume of another life, so that the former ones can never come back beside the new ones.
 */
export function incarnationOf({ metadata, status }: Pick<EtcdCluster, "metadata" | "status">): string {
  return status?.life ?? metadata.uid;
}

/** The life that a restore in place begins. */
export function incarnationAfterRestore(clusterUid: string, restoreUid: string): string {
  return `${clusterUid}.${restoreUid}`;
}

/** The label that tells the pods of this life from earlier ones. The first life has none. */
export function incarnationLabels({ status }: Pick<EtcdCluster, "status">): Readonly<Record<string, string>> {
  // Two UIDs are too long for a label.
  return status?.life === undefined ? {} : { [LABELS.life]: status.life.slice(status.life.indexOf(".") + 1) };
}

/** Whether a life is one of that EtcdCluster, now or before: another one may have had its name. */
export function isIncarnationOf(clusterUid: string, incarnation: string): boolean {
  return incarnation === clusterUid || incarnation.startsWith(incarnationAfterRestore(clusterUid, ""));
}

/** Whether a cluster has data, or had some until a restore in place: there may be clients, which go on as they are. */
export function wasBootstrapped({ status }: Pick<EtcdCluster, "status">): boolean {
  return status?.clusterID !== undefined || status?.life !== undefined;
}
