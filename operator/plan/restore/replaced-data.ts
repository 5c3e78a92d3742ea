import { isStored } from "../../types/backup/snapshot-verdict.ts";
import { podName } from "../../types/names.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdRestoreStatus } from "../../types/restore/etcd-restore.ts";
import type { JobProblem } from "../backup/job-outcome.ts";
import type { RestoreObservation } from "./restore-progress.ts";
import { isTrue } from "../../types/condition.ts";

/** Returns the failure of a restore in place that cannot save the current data, and has not changed it yet. */
export function snapshotFailure(
  { restore, snapshots }: RestoreObservation,
  { metadata, status }: EtcdCluster,
): JobProblem | undefined {
  if (!restore.spec.inPlace) return undefined;
  const { restoring, seed, clusterID } = status ?? {};
  const hasBegun = restoring?.restoreUID === restore.metadata.uid;
  // Once the seed's volume is chosen, the cluster keeps each other volume that gets no snapshot.
  const isOpen = hasBegun
    ? restoring.formerClusterID !== undefined && restoring.ordinal === undefined && !seed
    : clusterID !== undefined;
  const isDamaged = (ordinal: number): boolean =>
    status?.members?.some(({ name, damage }) => name === podName(metadata.name, ordinal) && damage) === true;
  const failed = snapshots.find(({ state, fromVolume, ordinal }) =>
    hasBegun
      ? fromVolume && state === "Failed"
      : !fromVolume && state !== "Pending" && !isStored(state) && !isDamaged(ordinal),
  );
  if (!failed || !isOpen) return undefined;
  const ways =
    "name another store in spec.replacedData.storeRef, or give that data up with spec.replacedData.discard: true";
  const message = `the current data cannot be saved: create another EtcdRestore, and ${ways}. EtcdBackup ${failed.name} failed: ${failed.message}`;
  return { reason: "ReplacedDataNotSaved", message };
}

/** Describes the backup that a restore in place waits for before it stops the cluster, if there is one. */
export function pendingSnapshotText(
  { restore, snapshots }: RestoreObservation,
  { status }: EtcdCluster,
): string | undefined {
  const isRunning = status?.members?.some(({ phase, damage }) => phase === "Running" && !damage);
  if (!isRunning || restore.spec.replacedData?.discard || snapshots.some(({ state }) => isStored(state)))
    return undefined;
  const details = snapshots.map(({ name, message }) => `; EtcdBackup ${name}: ${message}`).join("");
  return `saving the current data before the cluster stops${details}`;
}

/** Says where the data is that a completed restore in place has replaced. */
export function replacedDataResult({ restore, cluster }: RestoreObservation): {
  readonly note?: string;
  readonly replacedData?: EtcdRestoreStatus["replacedData"];
} {
  const { replacedData: record, conditions } = cluster?.status ?? {};
  const replacedData =
    record?.restoreUID === restore.metadata.uid ? { backup: record.backup, revision: record.revision } : undefined;
  const sentences = [
    ...(replacedData
      ? [`EtcdBackup ${replacedData.backup} has the replaced data, up to revision ${String(replacedData.revision)}`]
      : []),
    ...(isTrue(conditions, "VolumesKept")
      ? ["Volumes without a whole snapshot are kept, as the cluster's condition VolumesKept says"]
      : []),
  ];
  return { ...(sentences.length > 0 && { note: sentences.join(". ") }), ...(replacedData && { replacedData }) };
}
