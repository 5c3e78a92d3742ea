import { refusalKey } from "../../plan/cluster/refusal-backoff.ts";
import type { Refusal } from "../../plan/cluster/refusal.ts";
import type { Step } from "../../plan/cluster/step.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import type { RefusalWords } from "../refusal-of.ts";

const RETRY_MIN_MS = 2_000;
/** As long as that, at most, a status may go on telling of a refusal that is over. */
const RETRY_MAX_MS = 40_000;
/** Whatever was not tried again for so long after its time is not wanted any more. */
const FORGOTTEN_AFTER_MS = 20_000;

interface Remembered extends Refusal {
  readonly attempts: number;
  /** Of the spec with which it was refused: another one is tried at once. */
  readonly generation: number;
}

/**
 * Remembers, for each cluster, the steps that the API server refused and when to retry them. The refusals become part
 * of the observation. They are kept only in memory: a restarted operator rediscovers them by trying the steps.
 */
export class RefusalMemory {
  readonly #byCluster = new Map<string, ReadonlyMap<string, Remembered>>();

  /** What is refused to a cluster at the moment. `isOver`: what was to be done with that step is done. */
  of(
    { metadata: { uid, generation = 0 } }: EtcdCluster,
    nowMs: number,
    isOver: (key: string) => boolean,
  ): readonly Refusal[] {
    const known = this.#byCluster.get(uid);
    if (!known) return [];
    const lasting = [...known].filter(([key, { retryAtMs }]) => {
      return nowMs < retryAtMs + FORGOTTEN_AFTER_MS && !isOver(key);
    });
    this.#keep(uid, new Map(lasting));
    return lasting.map(([key, { reason, message, retryAtMs, generation: refused }]) => {
      return { key, reason, message, retryAtMs: refused === generation ? retryAtMs : nowMs };
    });
  }

  /** Notes that a step was refused; whether that is news. */
  note({ metadata: { uid, generation = 0 } }: EtcdCluster, step: Step, words: RefusalWords, nowMs: number): boolean {
    const key = refusalKey(step);
    const known = this.#byCluster.get(uid) ?? new Map<string, Remembered>();
    const before = known.get(key);
    const attempts = before?.generation === generation ? before.attempts + 1 : 1;
    const retryAtMs = nowMs + Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** (attempts - 1));
    this.#keep(uid, new Map([...known, [key, { key, ...words, retryAtMs, attempts, generation }]]));
    return before?.message !== words.message;
  }

  /** Notes that a step was taken. */
  clear(uid: string, step: Step): void {
    const known = this.#byCluster.get(uid);
    if (known) this.#keep(uid, new Map([...known].filter(([key]) => key !== refusalKey(step))));
  }

  forget(uid: string): void {
    this.#byCluster.delete(uid);
  }

  #keep(uid: string, refusals: ReadonlyMap<string, Remembered>): void {
    if (refusals.size === 0) this.#byCluster.delete(uid);
    else this.#byCluster.set(uid, refusals);
  }
}
