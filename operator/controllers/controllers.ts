import type { Clock } from "../kube/clock.ts";
import { isFault, retryAfterDelayMs } from "../kube/kube-error.ts";
import { WorkQueue, type WorkResult } from "../kube/work-queue.ts";
import type { Logger } from "../observability/logger.ts";
import type { OperatorMetrics } from "../observability/operator-metrics.ts";
import { feedBackupQueues } from "./backup/backup-queues.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import { EtcdBackupController } from "./backup/etcd-backup-controller.ts";
import { EtcdBackupScheduleController } from "./backup/etcd-backup-schedule-controller.ts";
import { EtcdClusterController } from "./cluster/etcd-cluster-controller.ts";
import { EtcdRestoreController } from "./restore/etcd-restore-controller.ts";
import { reconcileStore } from "./store/record-store.ts";
import { EtcdUserController } from "./user/etcd-user-controller.ts";
import { feedUserQueue } from "./user/user-queue.ts";
import { BY_CLUSTER } from "./informers.ts";
import { JobProgressController } from "./job-progress-controller.ts";

/**
 * The number of consecutive failures of one object that are logged below the warn level. Of these, `Conflict` and
 * `NotFound` errors are logged only at the debug level: another client wrote first, and the next reconcile sees its
 * change.
 */
const QUIET_FAILURES = 2;

/** The settings that all controllers share. */
export interface ControllerSettings {
  readonly concurrency: number;
  readonly metrics: OperatorMetrics;
  readonly random: () => number;
}

/**
 * Runs the operator's controllers, each with its own work queue. Whenever a watched object changes, the key of every
 * resource that it affects is queued for a reconcile.
 */
export class Controllers {
  readonly #dependencies: ControllerDependencies;
  readonly #queues: readonly WorkQueue[];

  constructor(dependencies: ControllerDependencies, settings: ControllerSettings) {
    this.#dependencies = dependencies;
    const { informers, applier, podVersions } = dependencies;
    informers.onDelete((object, kind) => applier.forget(kind, object));
    informers.pods.onDelete(({ metadata }) => podVersions.forget(metadata.uid ?? ""));
    const cluster = new EtcdClusterController(dependencies);
    const clusters = createQueue("etcdcluster", dependencies, settings, (key) => cluster.reconcile(key));
    informers.clusters.onChange((key) => clusters.add(key));
    for (const owned of [
      informers.statefulSets,
      informers.pods,
      informers.claims,
      informers.services,
      informers.configMaps,
      informers.serviceAccounts,
      informers.networkPolicies,
      informers.disruptionBudgets,
      informers.secrets,
      informers.providedCAs,
      informers.providedCertificates,
    ])
      owned.onIndexChange(BY_CLUSTER, (key) => clusters.add(key));
    const backup = new EtcdBackupController(dependencies);
    const schedule = new EtcdBackupScheduleController(dependencies);
    const restore = new EtcdRestoreController(dependencies);
    const queues = {
      clusters,
      backups: createQueue("etcdbackup", dependencies, settings, (key) => backup.reconcile(key)),
      schedules: createQueue("etcdbackupschedule", dependencies, settings, (key) => schedule.reconcile(key)),
      restores: createQueue("etcdrestore", dependencies, settings, (key) => restore.reconcile(key)),
    };
    feedBackupQueues(informers, queues);
    const user = new EtcdUserController(dependencies);
    const users = createQueue("etcduser", dependencies, settings, (key) => user.reconcile(key));
    feedUserQueue(informers, users);
    const progress = new JobProgressController(dependencies);
    const jobs = createQueue("jobprogress", dependencies, settings, (key) => progress.reconcile(key));
    informers.jobs.onChange((key) => jobs.add(key));
    const stores = createQueue("etcdbackupstore", dependencies, settings, (key) => reconcileStore(dependencies, key));
    informers.stores.onChange((key) => stores.add(key));
    this.#queues = [...Object.values(queues), users, jobs, stores];
  }

  /** Starts the informers, waits until their caches have synced, and then starts reconciling. */
  async start(): Promise<void> {
    this.#dependencies.informers.start();
    await this.#dependencies.informers.synced();
    for (const queue of this.#queues) queue.start();
  }

  /** Returns why the controllers are not ready, or undefined if they are. */
  notReadyReason(): string | undefined {
    return this.#dependencies.informers.hasSynced ? undefined : "the caches have not synced yet";
  }

  /**
   * Stops starting new reconciles, and resolves when the running ones have finished. Their abort signal fires after
   * `graceMs`.
   */
  async stop(graceMs: number): Promise<void> {
    await Promise.all(this.#queues.map((queue) => queue.stop(graceMs)));
    this.#dependencies.informers.stop();
    this.#dependencies.members.close();
  }
}

function createQueue(
  name: string,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  { concurrency, metrics, random }: ControllerSettings,
  work: (key: string, signal: AbortSignal) => Promise<WorkResult | undefined>,
): WorkQueue {
  return new WorkQueue({
    work,
    concurrency,
    clock,
    random,
    retryAfterDelayMs,
    observer: metrics.controller(name),
    onError: (key, error, failures, retryMs) => {
      const level = failures > QUIET_FAILURES ? "warn" : isFault(error, "Conflict", "NotFound") ? "debug" : "info";
      logger[level]("reconcile failed; retrying", { controller: name, key, error, failures, retryMs });
    },
  });
}
