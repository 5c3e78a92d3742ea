import { fitsThreshold } from "../base/fits-threshold.ts";
import type { RateLimit } from "./rate-limit.ts";

/**
 * Divides memory among the queues of all rate limits. A queue leaves as much free as it holds, so the next finds room.
 */
export class WaitingMemory {
  readonly #maxBytes: number;
  readonly #bytesByQueue = new Map<RateLimit, number>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Counts a request's bytes, unless they do not fit. */
  tryAdd(queue: RateLimit, bytes: number): boolean {
    const queueBytes = this.#bytesByQueue.get(queue) ?? 0;
    if (!fitsThreshold(this.#maxBytes - this.#bytes, queueBytes, bytes)) return false;
    this.#bytesByQueue.set(queue, queueBytes + bytes);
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
