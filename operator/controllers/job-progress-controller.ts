import { jobKind } from "../kube/kinds.ts";
import { keyText } from "../kube/object-key.ts";
import type { WorkResult } from "../kube/work-queue.ts";
import { DEADLINE_EXTENSION_SECONDS } from "../types/jobs/job-deadline.ts";
import { parseJobProgress, type JobProgress } from "../types/jobs/job-progress.ts";
import { ANNOTATIONS, LABELS, POD_UID_HEADER, PORTS, PROGRESS_PORT_VARIABLE } from "../types/names.ts";
import type { StoredJob } from "./backup/backup-job-outcome.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";
import { BY_CLUSTER } from "./informers.ts";

const POLL_MS = 5000;
const REQUEST_TIMEOUT_MS = 2000;

/**
 * Asks the pod of each running Job for its progress, and records it in an annotation of the Job. The other controllers
 * read that annotation, so a slow pod delays none of them. A Job that has advanced also gets a later deadline.
 */
export class JobProgressController {
  readonly #dependencies: ControllerDependencies;
  /** When each Job is next polled. Without it, each annotation would cause another poll at once. */
  readonly #dueMs = new Map<string, number>();

  constructor(dependencies: ControllerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Polls the Job with this key (`namespace/name`), if that is due. */
  async reconcile(key: string): Promise<WorkResult | undefined> {
    const { informers, clock } = this.#dependencies;
    const job = informers.jobs.get(key);
    if (!job || !reportsProgress(job)) {
      this.#dueMs.delete(key);
      return undefined;
    }
    const [nowMs, dueMs] = [clock.monotonicMs(), this.#dueMs.get(key)];
    if (dueMs !== undefined && nowMs < dueMs) return { requeueAfterMs: dueMs - nowMs };
    this.#dueMs.set(key, nowMs + POLL_MS);
    const progress = await this.#request(job);
    if (progress) await this.#record(job, JSON.stringify(progress));
    return { requeueAfterMs: POLL_MS };
  }

  async #request({ metadata: { namespace = "", uid, labels } }: StoredJob): Promise<JobProgress | undefined> {
    const { informers, requestPeer } = this.#dependencies;
    const pod = informers.pods
      .byIndex(BY_CLUSTER, keyText({ namespace, name: labels?.[LABELS.cluster] ?? "" }))
      .filter(({ metadata }) => metadata.ownerReferences?.some((owner) => owner.uid === uid))
      // A pod is Pending while an init container works.
      .find(({ status }) => status?.phase === "Running" || status?.phase === "Pending");
    const ip = pod?.status?.podIP;
    if (!pod || ip === undefined) return undefined;
    const url = `http://${ip.includes(":") ? `[${ip}]` : ip}:${String(PORTS.health)}/progress`;
    // The pod may be between two containers, or behind a NetworkPolicy.
    const headers = { [POD_UID_HEADER]: pod.metadata.uid };
    const response = await requestPeer(url, { headers, timeoutMs: REQUEST_TIMEOUT_MS }).catch(() => undefined);
    return parseJobProgress(response?.text);
  }

  async #record({ metadata, spec }: StoredJob, progress: string): Promise<void> {
    const { client, informers, clock } = this.#dependencies;
    const { namespace = "", name, resourceVersion, annotations, creationTimestamp = "" } = metadata;
    if (annotations?.[ANNOTATIONS.progress] === progress) return;
    const ageSeconds = Math.ceil((clock.unixMs() - Date.parse(creationTimestamp)) / 1000);
    const activeDeadlineSeconds = Math.max(spec?.activeDeadlineSeconds ?? 0, ageSeconds + DEADLINE_EXTENSION_SECONDS);
    const patch = {
      metadata: { resourceVersion, annotations: { [ANNOTATIONS.progress]: progress } },
      spec: { activeDeadlineSeconds },
    };
    informers.jobs.remember(await client.mergePatch(jobKind, { namespace, name }, patch));
  }
}

function reportsProgress({ metadata, spec, status }: StoredJob): boolean {
  const isFinished = status?.conditions?.some((condition) => condition.status === "True") === true;
  const variables = spec?.template.spec?.containers.flatMap(({ env }) => env ?? []) ?? [];
  return !isFinished && !metadata.deletionTimestamp && variables.some(({ name }) => name === PROGRESS_PORT_VARIABLE);
}
