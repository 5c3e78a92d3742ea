import type { IdentityResult } from "../../etcd/identity.ts";
import { pause, type Clock } from "../../kube/clock.ts";

/** A request that fails after this time met silence, and not a refused connection. */
const SILENCE_MS = 1000;
/** How long a reconcile waits for a pod on a node where another pod is silent. */
export const SUSPECT_WAIT_MS = 300;
/** How long a result is remembered. It is longer than the interval between two reconciles. */
const SILENCE_MEMORY_MS = 60_000;

/** The pod whose identity is requested. */
export interface ProbeTarget {
  readonly uid: string;
  readonly node: string | undefined;
}

interface SilentPod {
  readonly atMs: number;
  readonly result: IdentityResult;
  isProbing: boolean;
}

/**
 * Requests the pods' identities so that dead pods do not occupy the reconcile workers. A request to a pod on a dead node
 * ends only with its timeout. Once a pod is known to be silent, its requests therefore run in the background.
 */
export class IdentityProber {
  readonly #clock: Clock;
  /** By pod UID. */
  readonly #silentPods = new Map<string, SilentPod>();
  /** By node name: when a pod there last responded, or when the last request that met silence began. */
  readonly #nodes = new Map<string, { readonly atMs: number; readonly isSilent: boolean }>();
  #prunedMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `request`, which must not reject. For a silent pod, it returns the result of the previous request. */
  probe(target: ProbeTarget, request: () => Promise<IdentityResult>): Promise<IdentityResult> {
    this.#prune();
    const silent = this.#silentPods.get(target.uid);
    if (silent) {
      if (!silent.isProbing) void this.#send(target, request);
      silent.isProbing = true;
      return Promise.resolve(silent.result);
    }
    const response = this.#send(target, request);
    const isSuspect = target.node !== undefined && this.#nodes.get(target.node)?.isSilent === true;
    return isSuspect ? this.#waitBriefly(target, response) : response;
  }

  async #waitBriefly({ uid }: ProbeTarget, response: Promise<IdentityResult>): Promise<IdentityResult> {
    const timer = new AbortController();
    const early = await Promise.race([response, pause(this.#clock, SUSPECT_WAIT_MS, timer.signal)]);
    timer.abort();
    if (early) return early;
    const result = { kind: "Unreachable", message: "no pod on its node responds" } as const;
    this.#silentPods.set(uid, { atMs: this.#clock.monotonicMs(), result, isProbing: true });
    return result;
  }

  async #send({ uid, node }: ProbeTarget, request: () => Promise<IdentityResult>): Promise<IdentityResult> {
    const startMs = this.#clock.monotonicMs();
    const result = await request();
    const atMs = this.#clock.monotonicMs();
    const isSilent = result.kind === "Unreachable" && atMs - startMs >= SILENCE_MS;
    if (isSilent) this.#silentPods.set(uid, { atMs, result, isProbing: false });
    else this.#silentPods.delete(uid);
    if (node === undefined) return result;
    // If another pod on the node has responded in the meantime, only this pod is silent.
    if (!isSilent) this.#nodes.set(node, { atMs, isSilent });
    else if ((this.#nodes.get(node)?.atMs ?? -Infinity) < startMs) this.#nodes.set(node, { atMs: startMs, isSilent });
    return result;
  }

  #prune(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#prunedMs < SILENCE_MS) return;
    this.#prunedMs = nowMs;
    for (const entries of [this.#silentPods, this.#nodes])
      for (const [key, { atMs }] of entries) if (nowMs - atMs >= SILENCE_MEMORY_MS) entries.delete(key);
  }
}
