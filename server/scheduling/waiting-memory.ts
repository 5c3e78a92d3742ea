import type { RateLimit } from "./rate-limit.ts";

/**
 * Divides a memory budget among the queues of all rate limits. Each queue that has waiters gets an equal share, and one
 * further share stays free for the next queue.
 */
export class WaitingMemory {
  readonly #maxBytes: number;
  readonly #bytesByQueue = new Map<RateLimit, number>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Counts a request's bytes, unless they exceed the budget or the queue's share. A queue's first request needs no share. */
  tryAdd(queue: RateLimit, bytes: number): boolean {
    const queueBytes = this.#bytesByQueue.get(queue);
    const shareBytes = this.#maxBytes / (this.#bytesByQueue.size + 1);
    if (this.#bytes + bytes > this.#maxBytes || (queueBytes !== undefined && queueBytes + bytes > shareBytes))
      return false;
    this.#bytesByQueue.set(queue, (queueBytes ?? 0) + bytes);
    this.#bytes += bytes;
    return true;
  }

  remove(queue: RateLimit, bytes: number): void {
    const queueBytes = (this.#bytesByQueue.get(queue) ?? 0) - bytes;
    if (queueBytes > 0) this.#bytesByQueue.set(queue, queueBytes);
    else this.#bytesByQueue.delete(queue);
    this.#bytes -= bytes;
  }
}
