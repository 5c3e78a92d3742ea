import { failpoint } from "../../config/failpoint.ts";
import { isFault } from "../../kube/kube-error.ts";
import { clusterKind, restoreKind } from "../../kube/kvorum-kinds.ts";
import type { WorkResult } from "../../kube/work-queue.ts";
import type { RestoreSnapshot } from "../../plan/restore/restore-source.ts";
import {
  completedStatus,
  failedRestoreStatus,
  progressStatus,
  resolvedStatus,
  startedStatus,
  skippedStatus,
} from "../../plan/restore/restore-status.ts";
import type { RestoreStep } from "../../plan/restore/restore-progress.ts";
import { restoreStep } from "../../plan/restore/restore-step.ts";
import { restoredCluster } from "../../resources/restore/restored-cluster.ts";
import type { EtcdRestore, EtcdRestoreStatus } from "../../types/restore/etcd-restore.ts";
import { EVENT_REASONS, type EventReason } from "../../types/event-reason.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { isRefusal } from "../step-refusal.ts";
import { writeStatus } from "../write-status.ts";
import { observeRestore } from "./restore-observation.ts";
import { createCheckJob, createFindJob, deleteSourceJob } from "./source-job.ts";
import { inheritedFrom } from "../../resources/inherited-metadata.ts";
import { NoConsentError } from "../store/require-consent.ts";
import { createObject } from "../write-object.ts";

/** The polling interval of a waiting restore. Most changes cause a watch event, but a deadline that passes does not. */
const POLL_MS = 15_000;

/**
 * Reconciles EtcdRestores: resolves the snapshot, creates the EtcdCluster (or asks an existing one to restore in
 * place), and tracks that cluster until the restore is complete.
 */
export class EtcdRestoreController {
  readonly #dependencies: ControllerDependencies;

  constructor(dependencies: ControllerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Advances the restore with this key (`namespace/name`) by one step. */
  async reconcile(key: string): Promise<WorkResult | undefined> {
    const restore = this.#dependencies.informers.restores.get(key);
    if (!restore || restore.metadata.deletionTimestamp !== undefined) return undefined;
    const observation = await observeRestore(this.#dependencies, restore);
    // The cluster's controller converts that status first.
    return observation.cluster?.status?.restoring ? undefined : this.#execute(restore, restoreStep(observation));
  }

  async #execute(restore: EtcdRestore, step: RestoreStep): Promise<WorkResult | undefined> {
    const nowMs = this.#dependencies.clock.unixMs();
    switch (step.kind) {
      case "None":
        return undefined;
      case "Start": {
        const written = await this.#writeStatus(restore, startedStatus(restore, nowMs));
        this.#emit(written, "RestoreStarted", `restoring EtcdCluster ${restore.spec.clusterName}`);
        return undefined;
      }
      case "Wait":
        await this.#writeStatus(restore, progressStatus(restore, step, nowMs));
        return { requeueAfterMs: POLL_MS };
      case "RecordTarget": {
        const written = await this.#writeStatus(restore, resolvedStatus(restore, step.snapshot, nowMs));
        if (step.found !== undefined) this.#emit(written, "BackupFound", step.found);
        return undefined;
      }
      case "Search":
        return this.#startSourceJob(restore, () => createFindJob(this.#dependencies, restore), "after-create-find-job");
      case "Check":
        return this.#startSourceJob(
          restore,
          () => createCheckJob(this.#dependencies, restore, step.snapshot),
          "after-create-check-job",
        );
      case "SearchAgain":
      case "CheckAgain":
        await deleteSourceJob(this.#dependencies, restore, step.kind === "SearchAgain" ? "find" : "check");
        return undefined;
      case "CreateCluster":
        return this.#createCluster(restore, step.snapshot);
      case "Complete": {
        const written = await this.#writeStatus(restore, completedStatus(restore, step, nowMs));
        this.#emit(written, "RestoreCompleted", written.status?.message ?? "");
        return undefined;
      }
      case "Skip": {
        const written = await this.#writeStatus(restore, skippedStatus(restore, nowMs));
        this.#emit(written, "AlreadyRestored", written.status?.message ?? "");
        return undefined;
      }
      case "Fail": {
        const written = await this.#writeStatus(restore, failedRestoreStatus(restore, step, nowMs));
        this.#emit(written, "RestoreFailed", step.message);
        return undefined;
      }
    }
  }

  /** Creates a Job that inspects the backup store, which the operator cannot access itself. */
  async #startSourceJob(
    restore: EtcdRestore,
    createJob: () => Promise<void>,
    failpointName: "after-create-find-job" | "after-create-check-job",
  ): Promise<WorkResult | undefined> {
    try {
      await createJob();
    } catch (error) {
      if (error instanceof NoConsentError)
        return this.#execute(restore, { kind: "Wait", phase: "Validating", ...error.problem });
      if (!isRefusal(error)) throw error;
      const message = `cannot create the Job that reads the backup store: ${error.message}`;
      return this.#execute(restore, { kind: "Wait", phase: "Validating", reason: "JobRefused", message });
    }
    await failpoint(failpointName);
    return undefined;
  }

  async #createCluster(restore: EtcdRestore, snapshot: RestoreSnapshot): Promise<WorkResult | undefined> {
    const { client, informers } = this.#dependencies;
    const desired = restoredCluster(restore, snapshot);
    try {
      informers.clusters.remember(await createObject({ client }, clusterKind, desired, inheritedFrom(desired.spec)));
    } catch (error) {
      if (isRefusal(error)) return this.#handleClusterRefusal(restore, error, error.fault.kind === "Invalid");
      // Either this restore created the cluster before a crash, or the cluster is unrelated. The next reconcile
      // determines which from the cluster's annotation.
      if (!isFault(error, "AlreadyExists")) throw error;
      const { namespace, name } = desired.metadata;
      const existing = await client.find(clusterKind, { namespace, name });
      if (existing) informers.clusters.remember(existing);
    }
    await failpoint("after-create-restored-cluster");
    return { requeueAfterMs: 0 };
  }

  /** Fails the restore if the cluster's spec is invalid. Otherwise it waits, because a quota or a policy may change. */
  async #handleClusterRefusal(
    restore: EtcdRestore,
    { message }: Error,
    isFinal: boolean,
  ): Promise<WorkResult | undefined> {
    const refusal = { reason: "ClusterRefused", message: `cannot create the EtcdCluster: ${message}` };
    return this.#execute(
      restore,
      isFinal ? { kind: "Fail", ...refusal } : { kind: "Wait", phase: "Validating", ...refusal },
    );
  }

  #writeStatus(restore: EtcdRestore, status: EtcdRestoreStatus): Promise<EtcdRestore> {
    return writeStatus(this.#dependencies, restoreKind, restore, status, this.#dependencies.informers.restores);
  }

  #emit(regarding: EtcdRestore, reason: EventReason, note: string): void {
    const { type } = EVENT_REASONS[reason];
    this.#dependencies.events.emit({ regarding, type, reason, action: "Restore", note });
  }
}
