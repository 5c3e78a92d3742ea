import { failpoint } from "../../config/failpoint.ts";
import { deleteObject } from "../../kube/delete-object.ts";
import { isFault } from "../../kube/kube-error.ts";
import { backupKind, backupScheduleKind } from "../../kube/kvorum-kinds.ts";
import { keyText } from "../../kube/object-key.ts";
import type { WorkResult } from "../../kube/work-queue.ts";
import { extraBackupCause } from "../../plan/backup/archive-status.ts";
import {
  retentionPolicy,
  decideSchedule,
  scheduleRequeueDelayMs,
  type ObservedSchedule,
} from "../../plan/backup/observed-schedule.ts";
import { expiredBackups } from "../../plan/backup/retention.ts";
import { scheduleStatus } from "../../plan/backup/schedule-status.ts";
import { unscheduledBackup, scheduledBackup, type RequestedBackup } from "../../resources/backup/requested-backup.ts";
import { isTrue } from "../../types/condition.ts";
import { deletionPolicyOf } from "../../types/backup/deletion-policy.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { EVENT_REASONS, type EventReason } from "../../types/event-reason.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { describeDestination } from "../../plan/store/store-status.ts";
import { reportDestination } from "../store/record-store.ts";
import { writeStatus } from "../write-status.ts";
import { reconcileArchiver } from "./reconcile-archiver.ts";
import { reconcileRehearsal } from "./reconcile-rehearsal.ts";
import { observeSchedule, withStartedWork } from "./schedule-observation.ts";
import { deleteWithSnapshot } from "./set-deletion-policy.ts";
import { inheritedFrom } from "../../resources/inherited-metadata.ts";
import { createObject } from "../write-object.ts";

/**
 * How often the archiver is polled, while it is archiving and at other times. Changes to its state cause no watch
 * event.
 */
const ARCHIVER_POLL_MS = { archiving: 15_000, otherwise: 5000 } as const;

/**
 * Reconciles EtcdBackupSchedules. It creates an EtcdBackup when one is due, one at a time, and deletes the backups that
 * exceed the retention policy. It also runs the archiver, which copies the cluster's changes to the backup store, and
 * the rehearsals, which are test restores of a backup.
 */
export class EtcdBackupScheduleController {
  readonly #dependencies: ControllerDependencies;

  constructor(dependencies: ControllerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Performs any due work for the schedule with this key (`namespace/name`). */
  async reconcile(key: string): Promise<WorkResult | undefined> {
    const { informers } = this.#dependencies;
    const schedule = informers.schedules.get(key);
    if (!schedule || schedule.metadata.deletionTimestamp !== undefined) return undefined;
    const observed = observeSchedule(this.#dependencies, schedule);
    const decision = decideSchedule(observed);
    const scheduled =
      decision.backupTimeMs === undefined
        ? undefined
        : await this.#createBackup(scheduledBackup(schedule, decision.backupTimeMs));
    const archiver = await reconcileArchiver(this.#dependencies, observed);
    const cause = archiver && decision.backupTimeMs === undefined ? extraBackupCause(observed, archiver) : undefined;
    const extra =
      cause === undefined ? undefined : await this.#createBackup(unscheduledBackup(schedule, observed.nowMs, cause));
    const { report, requeueAfterMs, startedBackupName } = await reconcileRehearsal(
      this.#dependencies,
      observed,
      archiver,
    );
    const created = [scheduled, extra].filter((backup) => backup !== undefined);
    const status = {
      ...scheduleStatus(withStartedWork(observed, created, startedBackupName), decision, archiver, report),
      ...this.#trackDestination(schedule),
    };
    const written = await writeStatus(this.#dependencies, backupScheduleKind, schedule, status, informers.schedules);
    for (const { note } of decision.skips) this.#emit(written, "BackupSkipped", note);
    const { lastGap } = status.archive ?? {};
    const gapCause = archiver && "state" in archiver ? archiver.state.gapCause : undefined;
    if (lastGap !== undefined && lastGap !== schedule.status?.archive?.lastGap)
      this.#emit(written, "ArchiveGap", `the archive lacks ${lastGap}: ${gapCause ?? "see the archiver's log"}`);
    if (report && report.rehearsal.jobUID !== schedule.status?.rehearsal?.jobUID)
      this.#emit(
        written,
        report.condition.status === "True" ? "RehearsalPassed" : "RehearsalFailed",
        report.condition.message,
      );
    await this.#enforceRetention(written, observed);
    const pollMs = isTrue(status.conditions, "Archiving") ? ARCHIVER_POLL_MS.archiving : ARCHIVER_POLL_MS.otherwise;
    return { requeueAfterMs: Math.min(scheduleRequeueDelayMs(observed), archiver ? pollMs : Infinity, requeueAfterMs) };
  }

  /** The store's own record misses a schedule that names another store, and a store that is created again. */
  #trackDestination({ metadata, spec, status }: EtcdBackupSchedule): { readonly destination?: string } {
    const { stores, clusters } = this.#dependencies.informers;
    const store = stores.get(keyText({ ...metadata, name: spec.storeRef.name }));
    const cluster = clusters.get(keyText({ ...metadata, name: spec.clusterRef.name }));
    const destination = store ? describeDestination(store.spec) : status?.destination;
    if (store) reportDestination(this.#dependencies, store, cluster ? [cluster] : [], status?.destination);
    return destination === undefined ? {} : { destination };
  }

  async #createBackup(desired: RequestedBackup): Promise<EtcdBackup | undefined> {
    const { client, informers } = this.#dependencies;
    const { namespace, name } = desired.metadata;
    const cluster = informers.clusters.get(keyText({ namespace, name: desired.spec.clusterRef.name }));
    const store = informers.stores.get(keyText({ namespace, name: desired.spec.storeRef.name }));
    const inherited = inheritedFrom(cluster?.spec, store);
    try {
      informers.backups.remember(await createObject({ client }, backupKind, desired, inherited));
    } catch (error) {
      // The backup was created before a crash or by another operator, so use that one.
      if (!isFault(error, "AlreadyExists")) throw error;
      const existing = await client.find(backupKind, { namespace, name });
      if (existing) informers.backups.remember(existing);
    }
    await failpoint("after-create-backup");
    return informers.backups.get(keyText({ namespace, name }));
  }

  async #enforceRetention(schedule: EtcdBackupSchedule, observed: ObservedSchedule): Promise<void> {
    const retention = retentionPolicy(schedule);
    if (!retention || expiredBackups(observed.finishedBackups, retention, observed.nowMs).length === 0) return;
    // Observe again, because a deletion cannot be undone and a restore or a rehearsal may have begun since the first
    // observation.
    const { finishedBackups, backups, nowMs } = observeSchedule(this.#dependencies, schedule);
    const byName = new Map(backups.map((backup) => [backup.metadata.name, backup]));
    const { client } = this.#dependencies;
    for (const { name } of expiredBackups(finishedBackups, retention, nowMs)) {
      const backup = byName.get(name);
      if (!backup) continue;
      await failpoint("before-delete-backup");
      if (deletionPolicyOf(backup) === "Expire") await deleteWithSnapshot(this.#dependencies, backup);
      else await deleteObject(client, backupKind, backup, "unchanged");
      this.#emit(schedule, "BackupDeleted", `deleted ${name} because it exceeds spec.retention`);
    }
  }

  #emit(regarding: EtcdBackupSchedule, reason: EventReason, note: string): void {
    const { type } = EVENT_REASONS[reason];
    this.#dependencies.events.emit({ regarding, type, reason, action: "KeepSchedule", note });
  }
}
