import { isStored } from "../../types/backup/snapshot-verdict.ts";
import { podName } from "../../types/names.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdRestoreStatus } from "../../types/restore/etcd-restore.ts";
import type { JobProblem } from "../backup/job-outcome.ts";
import type { MemberSnapshot } from "../cluster/seeding/replacement.ts";
import type { RestoreObservation } from "./restore-progress.ts";
import { isTrue } from "../../types/condition.ts";

/** Returns the failure of a restore in place that has not begun, because it cannot back up a running member. */
export function snapshotFailure(
  { snapshots }: RestoreObservation,
  { metadata, status }: EtcdCluster,
): JobProblem | undefined {
  const isDamaged = (ordinal: number): boolean =>
    status?.members?.some(({ name, damage }) => name === podName(metadata.name, ordinal) && damage) === true;
  const failed = snapshots.find(
    ({ state, fromVolume, ordinal }) => !fromVolume && state !== "Pending" && !isStored(state) && !isDamaged(ordinal),
  );
  return failed && status?.clusterID !== undefined ? notSavedProblem(failed) : undefined;
}

/** Describes the failed backup of data that a restore in place would replace. */
export function notSavedProblem({ name, message }: MemberSnapshot): JobProblem {
  const ways =
    "name another store in spec.replacedData.storeRef, or give that data up with spec.replacedData.discard: true";
  const advice = `the current data cannot be saved: create another EtcdRestore, and ${ways}`;
  return { reason: "ReplacedDataNotSaved", message: `${advice}. EtcdBackup ${name} failed: ${message}` };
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
