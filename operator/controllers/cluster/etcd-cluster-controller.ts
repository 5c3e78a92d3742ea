import { failpoint } from "../../config/failpoint.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { NodeReader } from "../../kube/node-reader.ts";
import { keyOf, parseKey } from "../../kube/object-key.ts";
import type { WorkResult } from "../../kube/work-queue.ts";
import { backupReadiness, type BackupReadiness } from "../../plan/backup/backup-readiness.ts";
import { clusterEvents, type ClusterEvent } from "../../plan/cluster/status/cluster-events.ts";
import { clusterStatus } from "../../plan/cluster/status/cluster-status.ts";
import type { Decision } from "../../plan/cluster/decision.ts";
import type { Observation } from "../../plan/cluster/observation.ts";
import { plan } from "../../plan/plan.ts";
import type { ApplyObject } from "../../plan/cluster/step.ts";
import { stepEvent, stepNote } from "../../plan/cluster/status/step-event.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { EVENT_REASONS } from "../../types/event-reason.ts";
import { FINALIZERS } from "../../types/names.ts";
import { BY_CLUSTER_REF } from "../backup/backup-indexes.ts";
import { countUnenforcedUsers } from "../user/count-unenforced-users.ts";
import { convertCluster } from "./convert-cluster.ts";
import { clusterSample } from "./cluster-sample.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { executeStep } from "./steps/execute-step.ts";
import { AUTH_CACHE_TTL_MS, type AuthState } from "./observe/observe-auth.ts";
import { observeCluster, type Observed } from "./observe/observe-cluster.ts";
import { ExpiringCache } from "../../kube/expiring-cache.ts";
import { holdCompaction } from "./hold-compaction.ts";
import { IdentityProber } from "./identity-prober.ts";
import { publishReport } from "./publish-report.ts";
import { RefusalTracker } from "./refusal-tracker.ts";
import { stepRefusal, type RefusalDetails } from "../step-refusal.ts";
import { writeStatus } from "../write-status.ts";
import { ProgressTracker } from "./progress-tracker.ts";
import { SinceTracker } from "./since-tracker.ts";
import { StepError } from "./steps/step-error.ts";
import { StepTracker } from "./step-tracker.ts";
import { observeSetup } from "./observe/observe-setup.ts";
import { clusterRisks } from "../../plan/cluster/status/cluster-risks.ts";
import { settingsStatus } from "../../types/cluster/effective-settings.ts";

/** The delay before the reconcile that follows a step. A step's changes outside Kubernetes cause no watch event. */
const AFTER_STEP_MS = 50;
/** The delay before retrying a step that was attempted but is not possible yet. */
const STEP_RETRY_MS = 1000;
/** The longest interval between reconciles. A member can become unhealthy without any change in Kubernetes. */
const MAX_REQUEUE_MS = 10_000;

const STATS_REFRESH_MS = 60_000;

/**
 * Reconciles EtcdClusters. Each reconcile observes one cluster, plans one step, records the decision in the status, and
 * then executes the step.
 */
export class EtcdClusterController {
  readonly #dependencies: ControllerDependencies;
  /** The UID under which the trackers below know each cluster, by its key. */
  readonly #uids = new Map<string, string>();
  /** When each cluster's database sizes and Raft indexes were last refreshed in its status, by cluster UID. */
  readonly #statsRefreshedMs = new Map<string, number>();
  readonly #steps = new StepTracker();
  readonly #refusals = new RefusalTracker();
  readonly #unresponsive = new SinceTracker<string>();
  readonly #missing = new SinceTracker<number>();
  readonly #progress = new ProgressTracker();
  readonly #authentication = new ExpiringCache<AuthState>(AUTH_CACHE_TTL_MS);
  readonly #nodes: NodeReader;
  readonly #prober: IdentityProber;

  constructor(dependencies: ControllerDependencies) {
    this.#dependencies = dependencies;
    this.#nodes = new NodeReader(dependencies.client, dependencies.clock);
    this.#prober = new IdentityProber(dependencies.clock);
  }

  /** Advances the cluster with this key (`namespace/name`) by at most one step. */
  async reconcile(key: string): Promise<WorkResult | undefined> {
    const { informers, clusterMetrics } = this.#dependencies;
    const cached = informers.clusters.get(key);
    // A deleted cluster may never be seen without its finalizer, and another one may take its name at once.
    if (this.#uids.get(key) !== cached?.metadata.uid) this.#forget(key);
    if (!cached) {
      const { namespace, name } = parseKey(key);
      clusterMetrics.forget(namespace, name);
      return undefined;
    }
    if (isReleased(cached)) return this.#forget(key);
    this.#uids.set(key, cached.metadata.uid);
    const cluster = await convertCluster(this.#dependencies, cached).catch((error: unknown) => {
      if (error instanceof StepError) this.#reportFailure(cached, error.message);
      throw error;
    });
    const trackers = {
      refusals: this.#refusals,
      unresponsive: this.#unresponsive,
      missing: this.#missing,
      progress: this.#progress,
      authentication: this.#authentication,
      nodes: this.#nodes,
      prober: this.#prober,
    };
    const observed = await observeCluster(this.#dependencies, cluster, trackers);
    const decision = plan(observed.observation);
    const explainedDecision = this.#steps.withWaitReason(cached.metadata.uid, decision);
    const written = await this.#recordDecision(cluster, observed, explainedDecision);
    await publishReport(this.#dependencies, written, observed, explainedDecision);
    await holdCompaction(this.#dependencies, written, observed);
    await failpoint("after-write-operation");
    return this.#execute(written, observed, decision);
  }

  #forget(key: string): undefined {
    const uid = this.#uids.get(key);
    if (uid === undefined) return undefined;
    this.#uids.delete(key);
    this.#statsRefreshedMs.delete(uid);
    this.#steps.forget(uid);
    this.#refusals.forget(uid);
    this.#unresponsive.forget(uid);
    this.#missing.forget(uid);
    this.#progress.forget(uid);
    this.#authentication.forget(uid);
    return undefined;
  }

  /**
   * Writes the status, then emits events and updates metrics. The status records the decision before its step is
   * executed. A conflict means that the decision is stale, and the error ends this reconcile.
   */
  async #recordDecision(cluster: EtcdCluster, observed: Observed, decision: Decision): Promise<EtcdCluster> {
    const { informers, clusterMetrics } = this.#dependencies;
    const { observation, objects } = observed;
    const options = { shouldRefreshStats: this.#shouldRefreshStats(cluster), backups: this.#backupReadiness(cluster) };
    const status = {
      ...clusterStatus(observation, decision, cluster, options),
      ...settingsStatus(objects),
      risks: clusterRisks(observeSetup(this.#dependencies, cluster, observed)),
    };
    const written = await writeStatus(this.#dependencies, clusterKind, cluster, status, informers.clusters).catch(
      (error: unknown) => {
        // No step runs without the status write. If that write is refused, only an event can report it.
        const refusal = stepRefusal(error, decision.step);
        if (refusal) this.#emit(cluster, { ...refusal, action: "WriteStatus", note: refusal.message });
        throw error;
      },
    );
    for (const event of clusterEvents(observation, decision, cluster, status)) this.#emit(cluster, event);
    const { namespace, name } = cluster.metadata;
    const schedules = informers.schedules.byIndex(BY_CLUSTER_REF, keyOf(cluster));
    clusterMetrics.set(namespace, name, {
      ...clusterSample(written, observation.nowMs, schedules),
      unenforcedUsers: countUnenforcedUsers(this.#dependencies, written),
    });
    return written;
  }

  #backupReadiness(cluster: EtcdCluster): BackupReadiness {
    const { backups, schedules } = this.#dependencies.informers;
    return backupReadiness({
      clusterUid: cluster.metadata.uid,
      backups: backups.byIndex(BY_CLUSTER_REF, keyOf(cluster)),
      schedules: schedules.byIndex(BY_CLUSTER_REF, keyOf(cluster)),
      lastBackup: cluster.status?.lastBackup,
    });
  }

  /**
   * Whether to refresh sizes and Raft indexes in the status. They change constantly, so once a minute is enough. A change of
   * the spec refreshes them too, because it may stop the members.
   */
  #shouldRefreshStats({ metadata: { uid, generation }, status }: EtcdCluster): boolean {
    const nowMs = this.#dependencies.clock.monotonicMs();
    const lastMs = this.#statsRefreshedMs.get(uid) ?? -Infinity;
    if (nowMs - lastMs < STATS_REFRESH_MS && status?.observedGeneration === generation) return false;
    this.#statsRefreshedMs.set(uid, nowMs);
    return true;
  }

  async #execute(cluster: EtcdCluster, observed: Observed, decision: Decision): Promise<WorkResult> {
    const { step } = decision;
    if (step.kind === "None") return { requeueAfterMs: MAX_REQUEUE_MS };
    if (step.kind === "Wait") return { requeueAfterMs: Math.min(step.retryMs, MAX_REQUEUE_MS) };
    if (!this.#dependencies.isLeader()) throw new StepError("this operator has lost the leader lease");
    const { uid } = cluster.metadata;
    const description = step.kind === "ApplyObject" ? describeApply(step, observed.observation) : stepNote(decision);
    if (this.#steps.recordStart(uid, step)) this.#log(cluster, decision, description);
    try {
      const outcome = await executeStep(step, { ...observed, dependencies: this.#dependencies, cluster });
      this.#refusals.clear(uid, step);
      if (outcome) {
        const isNew = this.#steps.recordWait(uid, step, outcome.cause);
        if (isNew) this.#log(cluster, decision, `${stepNote(decision)}: ${outcome.cause}`);
        return { requeueAfterMs: STEP_RETRY_MS };
      }
      const event = stepEvent(decision);
      if (event) this.#emit(cluster, event);
      return { requeueAfterMs: AFTER_STEP_MS };
    } catch (error) {
      if (error instanceof StepError) this.#reportFailure(cluster, `${stepNote(decision)}: ${error.message}`);
      const refusal = stepRefusal(error, step);
      if (!refusal) throw error;
      this.#reportRefusal(cluster, decision, refusal);
      return { requeueAfterMs: AFTER_STEP_MS };
    }
  }

  /**
   * Records a step that the API server refused, and reports the refusal if it is new. The next reconcile shows the
   * refusal in the status, and continues with the steps that do not depend on the refused one.
   */
  #reportRefusal(cluster: EtcdCluster, decision: Decision, refusal: RefusalDetails): void {
    const isNew = this.#refusals.record(cluster, decision.step, refusal, this.#dependencies.clock.unixMs());
    if (!isNew) return;
    this.#log(cluster, decision, refusal.message);
    this.#emit(cluster, { reason: refusal.reason, action: decision.step.kind, note: refusal.message });
  }

  #log({ metadata: { namespace, name } }: EtcdCluster, { step, reason }: Decision, message: string): void {
    this.#dependencies.logger.info(message, { cluster: `${namespace}/${name}`, step, reason });
  }

  #emit(regarding: EtcdCluster, { reason, action, note }: ClusterEvent): void {
    this.#dependencies.events.emit({ regarding, type: EVENT_REASONS[reason].type, reason, action, note });
  }

  #reportFailure(cluster: EtcdCluster, note: string): void {
    this.#emit(cluster, { reason: "StepFailed", action: "Reconcile", note });
  }
}

/** Whether the operator has finished with a deleted cluster. Any remaining finalizers belong to other controllers. */
function isReleased({ metadata: { deletionTimestamp, finalizers = [] } }: EtcdCluster): boolean {
  return deletionTimestamp !== undefined && !finalizers.includes(FINALIZERS.cluster);
}

function describeApply({ object, name }: ApplyObject, { objects }: Observation): string {
  const isDeletion = objects.some(
    (candidate) => candidate.kind === object && candidate.name === name && candidate.state === "Unwanted",
  );
  return `${isDeletion ? "deleting" : "applying"} ${object} ${name}`;
}
