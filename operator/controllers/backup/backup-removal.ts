import { isFault } from "../../kube/kube-error.ts";
import { backupKind } from "../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../kube/patch-status.ts";
import { setFinalizer } from "../../kube/set-finalizer.ts";
import type { WorkResult } from "../../kube/work-queue.ts";
import { deletionStep, type DeletionStep } from "../../plan/backup/backup-deletion.ts";
import { waitingSince } from "../../plan/backup/status-message.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { EVENT_REASONS } from "../../types/event-reason.ts";
import { FINALIZERS } from "../../types/names.ts";
import { createBackupJob, deleteBackupJob } from "./backup-jobs.ts";
import { observeDeletion } from "./backup-observation.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { NoConsentError } from "../store/require-consent.ts";

/** The polling interval while a store may not send its credentials, because an annotation causes no watch event. */
const CONSENT_POLL_MS = 30_000;

/** Reconciles an EtcdBackup that is being deleted: observes it, and executes the step that `deletionStep` chooses. */
export async function removeBackup(
  dependencies: ControllerDependencies,
  backup: EtcdBackup,
): Promise<WorkResult | undefined> {
  const step = deletionStep(await observeDeletion(dependencies, backup));
  return execute(dependencies, backup, step);
}

async function execute(
  dependencies: ControllerDependencies,
  backup: EtcdBackup,
  step: DeletionStep,
): Promise<WorkResult | undefined> {
  switch (step.kind) {
    case "None":
      return undefined;
    case "Wait":
      await writeWaitMessage(dependencies, backup, step.message);
      return { requeueAfterMs: step.retryMs };
    case "DeleteJob":
      await deleteBackupJob(dependencies, backup, step.purpose);
      return undefined;
    case "AbandonJob":
      await deleteBackupJob(dependencies, backup, "delete", "Background");
      return undefined;
    case "CreateJob":
      try {
        // A backup that stored nothing may have the same snapshot key as an earlier backup of the same name. The
        // earlier backup's snapshot must be kept, so the Job checks the snapshot's owner.
        const ownerCheck = backup.status?.sha256 === undefined && { backupUid: backup.metadata.uid };
        await createBackupJob(dependencies, backup, { purpose: "delete", key: step.key, ...ownerCheck });
      } catch (error) {
        if (error instanceof NoConsentError)
          return execute(dependencies, backup, { kind: "Wait", message: error.message, retryMs: CONSENT_POLL_MS });
        // A terminating namespace accepts no new Job, and its own deletion waits for this backup.
        if (!isFault(error, "Forbidden") || !error.message.includes("being terminated")) throw error;
        await removeFinalizer(dependencies, backup, "the namespace is being deleted, so no Job can be created");
      }
      return undefined;
    case "Release":
      await removeFinalizer(dependencies, backup, step.leftBehind);
      return undefined;
  }
}

async function writeWaitMessage(
  { client, informers, clock }: ControllerDependencies,
  backup: EtcdBackup,
  message: string,
): Promise<void> {
  const statusMessage = waitingSince(backup.status?.message, `being deleted: ${message}`, clock.unixMs());
  await patchStatus(client, backupKind, backup, { ...backup.status, message: statusMessage }, informers.backups);
}

async function removeFinalizer(
  { client, informers, events, logger }: ControllerDependencies,
  backup: EtcdBackup,
  reasonSnapshotRemains: string | undefined,
): Promise<void> {
  if (reasonSnapshotRemains !== undefined) {
    const { uri, key } = backup.status ?? {};
    const note = `${uri ?? key ?? "the snapshot"} may remain in EtcdBackupStore ${backup.spec.storeRef.name} and must be deleted manually: ${reasonSnapshotRemains}`;
    const { type } = EVENT_REASONS.DeletionBlocked;
    events.emit({ regarding: backup, type, reason: "DeletionBlocked", action: "DeleteBackup", note });
    logger.warn(note, { backup: `${backup.metadata.namespace}/${backup.metadata.name}` });
  }
  const finalizer = { name: FINALIZERS.backup, isDesired: false };
  await setFinalizer(client, backupKind, backup, finalizer, informers.backups);
}
