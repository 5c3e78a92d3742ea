import { refusalKey } from "../../plan/cluster/refusal-backoff.ts";
import type { Refusal } from "../../plan/cluster/refusal.ts";
import type { Step } from "../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { RefusalDetails } from "../step-refusal.ts";

const RETRY_MIN_MS = 2_000;
/** The maximum backoff. It limits how long the status can report a refusal whose cause has been fixed. */
const RETRY_MAX_MS = 40_000;
/**
 * How long after its retry time a refusal expires. If the step has not been retried by then, the planner does not need
 * it.
 */
const EXPIRY_MS = 20_000;

interface TrackedRefusal extends Refusal {
  readonly attempts: number;
  /**
   * The generation of the spec when the step was refused. If the generation changes, the step is retried immediately.
   */
  readonly generation: number;
}

/**
 * Tracks, for each cluster, the steps that the API server refused and when to retry them. The refusals become part of
 * the observation. They are kept only in memory: a restarted operator rediscovers them by trying the steps.
 */
export class RefusalTracker {
  readonly #byCluster = new Map<string, ReadonlyMap<string, TrackedRefusal>>();

  /**
   * Returns a cluster's current refusals. It drops the refusals that have expired, and those for which `isResolved`
   * returns true.
   */
  current(
    { metadata: { uid, generation = 0 } }: EtcdCluster,
    nowMs: number,
    isResolved: (key: string) => boolean,
  ): readonly Refusal[] {
    const tracked = this.#byCluster.get(uid);
    if (!tracked) return [];
    const active = [...tracked].filter(([key, { retryAtMs }]) => {
      return nowMs < retryAtMs + EXPIRY_MS && !isResolved(key);
    });
    this.#store(uid, new Map(active));
    return active.map(([key, { reason, message, retryAtMs, generation: refusedGeneration }]) => {
      return { key, reason, message, retryAtMs: refusedGeneration === generation ? retryAtMs : nowMs };
    });
  }

  /** Records that a step was refused. Returns true if the refusal is new or its message has changed. */
  record(
    { metadata: { uid, generation = 0 } }: EtcdCluster,
    step: Step,
    refusal: RefusalDetails,
    nowMs: number,
  ): boolean {
    const key = refusalKey(step);
    const tracked = this.#byCluster.get(uid) ?? new Map<string, TrackedRefusal>();
    const previous = tracked.get(key);
    const attempts = previous?.generation === generation ? previous.attempts + 1 : 1;
    const retryAtMs = nowMs + Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** (attempts - 1));
    this.#store(uid, new Map([...tracked, [key, { key, ...refusal, retryAtMs, attempts, generation }]]));
    return previous?.message !== refusal.message;
  }

  /** Clears a step's refusal after the step has been executed. */
  clear(uid: string, step: Step): void {
    const tracked = this.#byCluster.get(uid);
    if (tracked) this.#store(uid, new Map([...tracked].filter(([key]) => key !== refusalKey(step))));
  }

  forget(uid: string): void {
    this.#byCluster.delete(uid);
  }

  #store(uid: string, refusals: ReadonlyMap<string, TrackedRefusal>): void {
    if (refusals.size === 0) this.#byCluster.delete(uid);
    else this.#byCluster.set(uid, refusals);
  }
}
