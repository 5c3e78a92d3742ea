import { setTimeout as sleep } from "node:timers/promises";
import { AwakeClock } from "../time/awake-clock.ts";
import { bytes, type EtcdClient } from "./etcd-client.ts";
import { waitUntil } from "../time/wait-until.ts";

/** How often new writes are started. */
const TICK_MS = 10;
/** Limits the writes that pile up while a cluster is down. */
const MAX_IN_FLIGHT = 500;
/** The delay before a retry on the next endpoint. */
const RETRY_PAUSE_MS = 10;
const PAGE_KEYS = 1000;

export interface WriteLoadOptions {
  /**
   * Returns the clients to write through. It is called for every attempt, so that the membership can change under load.
   */
  readonly endpoints: () => readonly EtcdClient[];
  readonly perSecond: number;
  readonly prefix: string;
  readonly valueBytes: number;
  readonly attemptTimeoutMs?: number;
  /** The maximum number of writes in flight. With 1, the load acts as a single sequential client. */
  readonly maxInFlight?: number;
  /**
   * The number of keys to overwrite repeatedly. Without it, every write has its own key, so no write can hide another.
   */
  readonly keySpace?: number;
}

/** The newest acknowledged write of a key. */
interface Acknowledged {
  readonly write: number;
  readonly revision: bigint;
  readonly attempts: number;
}

/** The result of checking the acknowledged writes against the cluster. */
export interface Verification {
  readonly acknowledged: number;
  readonly lost: readonly string[];
  /** Keys that exist, but with a different value or revision than was acknowledged. */
  readonly wrong: readonly string[];
}

/**
 * Writes at a steady rate, by default to a new key each time. Each write is retried on one endpoint after another until
 * one acknowledges it. The client's own log of acknowledged writes is the reference against which the cluster is
 * verified.
 */
export class WriteLoad {
  readonly #options: WriteLoadOptions;
  /** The newest acknowledged write, by key index. */
  readonly #newestByKey = new Map<number, Acknowledged>();
  #acknowledged = 0;
  #newestWrite = -1;
  readonly #inFlight = new Set<Promise<void>>();
  #startedWrites = 0;
  #failedAttempts = 0;
  #isStopped = false;
  /** A clock that excludes pauses of this machine, so that the measured gaps reflect only the cluster. */
  readonly #clock = new AwakeClock();
  #lastAckMs = this.#clock.nowMs();
  #longestGapMs = 0;
  #startedMs = 0;
  #stoppedMs = 0;
  #pacing: Promise<void> = Promise.resolve();

  constructor(options: WriteLoadOptions) {
    this.#options = options;
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  get failedAttempts(): number {
    return this.#failedAttempts;
  }

  /** Returns the longest gap between acknowledgments since the last call, or since the start. */
  takeLongestGapMs(): number {
    const gap = Math.max(this.#longestGapMs, this.#clock.nowMs() - this.#lastAckMs);
    this.#longestGapMs = 0;
    return gap;
  }

  /** Acknowledged writes per second, from start to stop. */
  get rate(): number {
    return (this.acknowledged * 1000) / ((this.#stoppedMs || performance.now()) - this.#startedMs);
  }

  start(): void {
    this.#clock.start();
    this.#startedMs = performance.now();
    this.#lastAckMs = this.#clock.nowMs();
    this.#pacing = this.#pace();
  }

  /**
   * Stops issuing new writes, and waits up to `graceMs` for those in flight. A write that is still unacknowledged may
   * or may not have been applied.
   */
  async stop(graceMs = 10_000): Promise<void> {
    this.#isStopped = true;
    this.#stoppedMs = performance.now();
    this.#clock.stop();
    await this.#pacing;
    await Promise.race([Promise.all(this.#inFlight), sleep(graceMs)]);
  }

  /** Resolves once a write that started after this call has been acknowledged. */
  async progress(timeoutMs: number): Promise<void> {
    const from = this.#startedWrites;
    await waitUntil("a write is acknowledged", () => this.#newestWrite >= from || undefined, {
      timeoutMs,
      everyMs: 20,
    });
  }

  /** Reads every key, linearizably, and compares it with the log of acknowledged writes. */
  async verify(client: EtcdClient): Promise<Verification> {
    const unverified = new Map(this.#newestByKey);
    const wrong: string[] = [];
    const end = bytes(`${this.#options.prefix}:`);
    let from = bytes(`${this.#options.prefix}/`);
    for (;;) {
      const request = { key: from, rangeEnd: end, limit: BigInt(PAGE_KEYS) };
      // Retry, in case the leader has just changed.
      const { kvs, more } = await waitUntil("a page of keys is read", () => client.range(request, 20_000));
      for (const kv of kvs) {
        const key = Buffer.from(kv.key).toString();
        const keyIndex = Number(key.slice(this.#options.prefix.length + 1));
        const newest = unverified.get(keyIndex);
        if (!newest) continue;
        unverified.delete(keyIndex);
        if (!this.#isConsistent(newest, kv.modRevision, Buffer.from(kv.value).toString())) {
          wrong.push(`${key}: acknowledged at ${String(newest.revision)}, found at ${String(kv.modRevision)}`);
        }
      }
      const last = kvs.at(-1);
      if (!more || !last) break;
      from = Buffer.concat([last.key, Buffer.of(0)]);
    }
    return {
      acknowledged: this.acknowledged,
      lost: [...unverified.keys()].map((keyIndex) => this.#key(keyIndex)),
      wrong,
    };
  }

  /**
   * Checks a key against its newest acknowledged write. At the acknowledged revision, the value must match. A later
   * revision is valid in two cases. With `keySpace`, an unacknowledged write may have overwritten the key with any
   * value. Without `keySpace`, another attempt of a retried write may have written the same value again.
   */
  #isConsistent({ write, revision, attempts }: Acknowledged, foundRevision: bigint, value: string): boolean {
    if (foundRevision === revision) return value === this.#value(write);
    const mayBeLater = attempts > 1 || this.#options.keySpace !== undefined;
    return (
      mayBeLater && foundRevision > revision && (this.#options.keySpace !== undefined || value === this.#value(write))
    );
  }

  async #pace(): Promise<void> {
    const inFlightLimit = this.#options.maxInFlight ?? MAX_IN_FLIGHT;
    let dueWrites = 0;
    let lastMs = performance.now();
    while (!this.#isStopped) {
      const nowMs = performance.now();
      dueWrites = Math.min(dueWrites + ((nowMs - lastMs) * this.#options.perSecond) / 1000, this.#options.perSecond);
      lastMs = nowMs;
      for (; dueWrites >= 1 && this.#inFlight.size < inFlightLimit; dueWrites--)
        this.#startWrite(this.#startedWrites++);
      await sleep(TICK_MS);
    }
  }

  #startWrite(n: number): void {
    const write = this.#write(n).finally(() => this.#inFlight.delete(write));
    this.#inFlight.add(write);
  }

  async #write(n: number): Promise<void> {
    const keyIndex = n % (this.#options.keySpace ?? Number.MAX_SAFE_INTEGER);
    const key = this.#key(keyIndex);
    const value = this.#value(n);
    // Retry for as long as the load runs. After it stops, make one more attempt.
    for (let attempts = 1; ; attempts++) {
      const wasStopped = this.#isStopped;
      const endpoints = this.#options.endpoints();
      const endpoint = endpoints[(n + attempts) % endpoints.length];
      try {
        if (!endpoint) throw new Error("there is no endpoint to write to");
        const { header } = await endpoint.put(key, value, this.#options.attemptTimeoutMs ?? 1000);
        this.#onAcknowledged(keyIndex, { write: n, revision: header?.revision ?? 0n, attempts });
        return;
      } catch {
        this.#failedAttempts++;
        if (wasStopped) return;
        await sleep(RETRY_PAUSE_MS);
      }
    }
  }

  #onAcknowledged(keyIndex: number, acknowledged: Acknowledged): void {
    this.#acknowledged++;
    this.#newestWrite = Math.max(this.#newestWrite, acknowledged.write);
    const newest = this.#newestByKey.get(keyIndex);
    if (newest === undefined || newest.revision < acknowledged.revision) this.#newestByKey.set(keyIndex, acknowledged);
    const nowMs = this.#clock.nowMs();
    this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#lastAckMs);
    this.#lastAckMs = nowMs;
  }

  #key(keyIndex: number): string {
    return `${this.#options.prefix}/${String(keyIndex).padStart(9, "0")}`;
  }

  #value(n: number): string {
    return `value of ${String(n)}`.padEnd(this.#options.valueBytes, ".");
  }
}
