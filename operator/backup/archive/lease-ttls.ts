import { setTimeout as sleep } from "node:timers/promises";
import type { ChangeFeed } from "../../etcd/change-feed.ts";

const MAX_CONCURRENT_REQUESTS = 16;
/**
 * How long `finish` waits for outstanding responses. A lease whose TTL is unknown gets a default TTL when it is
 * restored.
 */
const FINISH_TIMEOUT_MS = 5000;
const RETRY_MS = 200;

/**
 * Collects the granted TTLs of the leases that are used in one segment (one file of archived changes). It requests a
 * TTL as soon as a write refers to the lease, because the lease may expire soon.
 */
export class LeaseTtls {
  readonly #feed: Pick<ChangeFeed, "leaseSeconds">;
  readonly #ttlSecondsById = new Map<bigint, number>();
  readonly #queuedIds = new Set<bigint>();
  readonly #workers = new Set<Promise<void>>();
  #isFinished = false;

  constructor(feed: Pick<ChangeFeed, "leaseSeconds">) {
    this.#feed = feed;
  }

  request(id: bigint): void {
    if (this.#ttlSecondsById.has(id)) return;
    this.#ttlSecondsById.set(id, 0);
    this.#queuedIds.add(id);
    if (this.#workers.size >= MAX_CONCURRENT_REQUESTS) return;
    const worker: Promise<void> = this.#runWorker().finally(() => this.#workers.delete(worker));
    this.#workers.add(worker);
  }

  /** Waits briefly for outstanding requests, and returns the known TTLs in seconds, by lease ID. */
  async finish(): Promise<Record<string, number>> {
    await Promise.race([Promise.all(this.#workers), sleep(FINISH_TIMEOUT_MS, undefined, { ref: false })]);
    this.#isFinished = true;
    this.#queuedIds.clear();
    return Object.fromEntries(
      [...this.#ttlSecondsById].flatMap(([id, seconds]) => (seconds > 0 ? [[String(id), seconds]] : [])),
    );
  }

  async #runWorker(): Promise<void> {
    for (const id of this.#queuedIds) {
      this.#queuedIds.delete(id);
      const seconds = await this.#feed.leaseSeconds(id).catch(() => undefined);
      if (seconds !== undefined) this.#ttlSecondsById.set(id, seconds);
      else if (!this.#isFinished)
        await sleep(RETRY_MS, undefined, { ref: false }).then(() => this.#isFinished || this.#queuedIds.add(id));
    }
  }
}
