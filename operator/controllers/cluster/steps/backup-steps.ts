import { isFault } from "../../../kube/kube-error.ts";
import { backupKind } from "../../../kube/kvorum-kinds.ts";
import { keyText } from "../../../kube/object-key.ts";
import { finalBackup, type RequestedBackup, survivorBackup } from "../../../resources/backup/requested-backup.ts";
import { inheritedFrom } from "../../../resources/inherited-metadata.ts";
import { deleteWithSnapshot } from "../../backup/set-deletion-policy.ts";
import { createObject } from "../../write-object.ts";
import { pendingInPlaceRestore } from "../observe/observe-replacement.ts";
import { recoverySnapshotRequest, restoreSnapshotRequest } from "../observe/observe-snapshots.ts";
import { StepError } from "./step-error.ts";
import type { StepContext, StepExecutors } from "./step-executor.ts";

/** The steps that create and delete the cluster's EtcdBackups. */
export const BACKUP_STEPS = {
  FinalBackup: ({ ordinal, purpose }, context) =>
    requestBackup(context, finalBackup(context.cluster, ordinal, purpose)),
  async BackUpSurvivor({ ordinal, purpose }, context) {
    const { dependencies, cluster } = context;
    const restore = pendingInPlaceRestore(dependencies, cluster);
    const request = {
      Replacement: cluster.status?.seeding?.request,
      RestoreRequest: restore && restoreSnapshotRequest(restore),
      Recovery: recoverySnapshotRequest(cluster),
    }[purpose];
    await requestBackup(context, request && survivorBackup(cluster, request, ordinal, purpose === "Replacement"));
  },
  async DeleteBackup({ name }, { dependencies, cluster }) {
    const backup = dependencies.informers.backups.get(keyText({ namespace: cluster.metadata.namespace, name }));
    if (backup) await deleteWithSnapshot(dependencies, backup);
  },
} satisfies Partial<StepExecutors>;

/** Creates an EtcdBackup of the cluster, unless it exists. */
export async function requestBackup(
  { dependencies: { client, informers }, cluster }: StepContext,
  desired: RequestedBackup | undefined,
): Promise<void> {
  if (!desired) throw new StepError("cannot take the backup: the spec has no storeRef");
  try {
    informers.backups.remember(await createObject({ client }, backupKind, desired, inheritedFrom(cluster.spec)));
  } catch (error) {
    // The backup may already exist, from an attempt before a crash.
    if (!isFault(error, "AlreadyExists")) throw error;
  }
}
