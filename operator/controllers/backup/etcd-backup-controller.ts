import { failpoint } from "../../config/failpoint.ts";
import { backupKind } from "../../kube/kvorum-kinds.ts";
import { keyText } from "../../kube/object-key.ts";
import { setFinalizer } from "../../kube/set-finalizer.ts";
import type { WorkResult } from "../../kube/work-queue.ts";
import { archiveTarget } from "../../plan/backup/archive-target.ts";
import { pendingRecordAnnotation } from "../../plan/backup/backup-record.ts";
import {
  failedStatus,
  startingStatus,
  lostStatus,
  pendingStatus,
  runningStatus,
  storedStatus,
} from "../../plan/backup/backup-status.ts";
import { backupStep, type BackupStep } from "../../plan/backup/backup-step.ts";
import { deletionPolicyOf, hasExactPolicy } from "../../types/backup/deletion-policy.ts";
import type { EtcdBackup, EtcdBackupStatus } from "../../types/backup/etcd-backup.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import { hasReplacedData } from "../../types/backup/replaced-data.ts";
import { ancestorsOf } from "../../types/cluster/ancestors.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { EVENT_REASONS, type EventReason } from "../../types/event-reason.ts";
import { isUnreadableReason } from "../../types/jobs/job-error-code.ts";
import { backupJobName, FINALIZERS, ANNOTATIONS } from "../../types/names.ts";
import { createBackupJob, deleteBackupJob } from "./backup-jobs.ts";
import { observeBackup } from "./backup-observation.ts";
import { removeBackup } from "./backup-removal.ts";
import { setDeletionPolicy } from "./set-deletion-policy.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { isRefusal } from "../step-refusal.ts";
import { NoConsentError } from "../store/require-consent.ts";
import { writeStatus } from "../write-status.ts";

/** The polling interval of a waiting backup, for the few changes that cause no watch event. */
const POLL_MS = 30_000;

/**
 * Reconciles EtcdBackups. For each one, a Job takes a single snapshot, preferably from a healthy follower, and the
 * controller records the result in the status.
 */
export class EtcdBackupController {
  readonly #dependencies: ControllerDependencies;

  constructor(dependencies: ControllerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Advances the backup with this key (`namespace/name`) by one step. */
  async reconcile(key: string): Promise<WorkResult | undefined> {
    const { client, informers } = this.#dependencies;
    const cached = informers.backups.get(key);
    if (!cached) return undefined;
    if (cached.metadata.deletionTimestamp !== undefined) return removeBackup(this.#dependencies, cached);
    const policy = deletionPolicyOf(cached);
    const exact = hasExactPolicy(cached) ? cached : await setDeletionPolicy(this.#dependencies, cached, policy);
    const finalizer = { name: FINALIZERS.backup, isDesired: policy !== "Retain" };
    const backup = await this.#annotate(await setFinalizer(client, backupKind, exact, finalizer, informers.backups));
    return this.#execute(backup, backupStep(await observeBackup(this.#dependencies, backup)));
  }

  async #execute(backup: EtcdBackup, step: BackupStep): Promise<WorkResult | undefined> {
    const nowMs = this.#dependencies.clock.unixMs();
    const { name } = backup.metadata;
    switch (step.kind) {
      case "None":
        return step.retryMs === undefined ? undefined : { requeueAfterMs: step.retryMs };
      case "Wait":
        await this.#writeStatus(backup, pendingStatus(backup, step, nowMs));
        return { requeueAfterMs: POLL_MS };
      case "RecordTarget":
        await this.#writeStatus(backup, startingStatus(backup, step.target, nowMs));
        return undefined;
      case "CreateJob":
        return this.#createJob(backup, step);
      case "Follow": {
        const written = await this.#writeStatus(
          backup,
          runningStatus(backup, backupJobName(name, "upload"), step, nowMs),
        );
        if (backup.status?.phase !== "Running") this.#emit(written, "BackupStarted", written.status?.message ?? "");
        return { requeueAfterMs: POLL_MS };
      }
      case "DeleteJob":
        await deleteBackupJob(this.#dependencies, backup, "upload");
        return undefined;
      case "AbandonJob":
        await deleteBackupJob(this.#dependencies, backup, "upload", "Background");
        return undefined;
      case "Repeat":
        await this.#writeStatus(backup, lostStatus(backup, step.message, nowMs));
        return undefined;
      case "Recognize": {
        const note = `this is a copy of a finished backup, so no snapshot is taken: ${step.status.message ?? ""}`;
        this.#emit(await this.#writeStatus(backup, step.status), "BackupRecognized", note);
        return undefined;
      }
      case "Record": {
        const written = await this.#writeStatus(backup, storedStatus(backup, step.result, nowMs));
        await failpoint("after-record-backup");
        const { uri = "", sha256 = "", revision = 0 } = written.status ?? {};
        this.#emit(written, "BackupCompleted", `revision ${String(revision)} is stored as ${uri}`);
        this.#emit(written, "BackupVerified", `${uri} was read back and is intact, SHA-256 ${sha256}`);
        return undefined;
      }
      case "Fail": {
        const written = await this.#writeStatus(backup, failedStatus(backup, step, nowMs));
        await failpoint("after-record-backup");
        this.#emit(written, "BackupFailed", step.message);
        if (isUnreadableReason(step.reason)) this.#reportOnCluster(written, step.message);
        return undefined;
      }
    }
  }

  /** Copies a finished backup's status into an annotation, so that a copy of the object can be recognized. */
  async #annotate(backup: EtcdBackup): Promise<EtcdBackup> {
    const { client, informers } = this.#dependencies;
    const record = pendingRecordAnnotation(backup);
    if (record === undefined) return backup;
    const { name, namespace, resourceVersion } = backup.metadata;
    const patch = { metadata: { resourceVersion, annotations: { [ANNOTATIONS.snapshot]: record } } };
    const annotated = await client.mergePatch(backupKind, { namespace, name }, patch);
    informers.backups.remember(annotated);
    return annotated;
  }

  async #createJob(
    backup: EtcdBackup,
    {
      key,
      clusterUid,
      clusterId,
      endpoints,
      allowWithoutQuorum,
      claim,
    }: Extract<BackupStep, { readonly kind: "CreateJob" }>,
  ): Promise<WorkResult | undefined> {
    const { name, namespace, uid: backupUid } = backup.metadata;
    const { schedules, backups, clusters } = this.#dependencies.informers;
    const isInNamespace = ({ metadata }: EtcdBackup | EtcdBackupSchedule): boolean => metadata.namespace === namespace;
    const fromArchive =
      backup.spec.fromArchive &&
      archiveTarget(backup, {
        schedules: schedules.list().filter(isInNamespace),
        backups: backups.list().filter(isInNamespace),
      });
    const cluster = clusters.get(keyText({ namespace, name: backup.spec.clusterRef.name }));
    const ancestors = cluster?.metadata.uid === clusterUid ? ancestorsOf(cluster) : undefined;
    try {
      const endpoint = endpoints.join(",");
      const task = {
        purpose: "upload",
        key,
        endpoint,
        backup: name,
        backupUid,
        clusterUid,
        clusterId,
        allowWithoutQuorum,
        isReplacedData: hasReplacedData(backup),
        ...(ancestors && { ancestors }),
        ...(claim !== undefined && { claim }),
        ...(fromArchive && { fromArchive }),
      } as const;
      await createBackupJob(this.#dependencies, backup, task);
    } catch (error) {
      // A quota or an admission policy may reject the Job. Report that in the status, because the user has to act.
      if (!isRefusal(error) && !(error instanceof NoConsentError)) throw error;
      const refusal = { reason: "JobRefused", message: `cannot create the backup Job: ${error.message}` };
      const problem = error instanceof NoConsentError ? error.problem : refusal;
      await this.#writeStatus(backup, pendingStatus(backup, problem, this.#dependencies.clock.unixMs()));
      return { requeueAfterMs: POLL_MS };
    }
    await failpoint("after-create-backup-job");
    return undefined;
  }

  #writeStatus(backup: EtcdBackup, status: EtcdBackupStatus): Promise<EtcdBackup> {
    return writeStatus(this.#dependencies, backupKind, backup, status, this.#dependencies.informers.backups);
  }

  /**
   * Reports an unreadable volume as an event on the cluster. During a recovery, users watch the cluster and not its
   * backups.
   */
  #reportOnCluster({ metadata: { name, namespace }, spec }: EtcdBackup, cause: string): void {
    const regarding = this.#dependencies.informers.clusters.get(keyText({ namespace, name: spec.clusterRef.name }));
    const note = `the volume of ${spec.member ?? ""} could not be backed up (EtcdBackup ${name}): ${cause}`;
    if (regarding) this.#emit(regarding, "VolumeNotBackedUp", note);
  }

  #emit(regarding: EtcdBackup | EtcdCluster, reason: EventReason, note: string): void {
    const { type } = EVENT_REASONS[reason];
    this.#dependencies.events.emit({ regarding, type, reason, action: "TakeBackup", note });
  }
}
