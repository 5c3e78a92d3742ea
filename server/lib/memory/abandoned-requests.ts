import { fitsThreshold } from "../base/fits-threshold.ts";
import type { Share } from "./share.ts";

/**
 * The memory of requests that their clients have canceled while their handlers still wait, as for a leader. Closing a
 * connection would not free it, so the member refuses new calls of a host that has left too much.
 */
export class AbandonedRequests {
  bytes = 0;
  readonly #responses: Share;
  readonly #byHost = new Map<string, number>();

  /** One host may leave as much as the share for responses holds. */
  constructor(responses: Share) {
    this.#responses = responses;
  }

  /** Adds to a host's abandoned bytes. `bytes` is negative when a handler has finished. */
  add(host: string, bytes: number): void {
    this.bytes += bytes;
    const hostBytes = (this.#byHost.get(host) ?? 0) + bytes;
    if (hostBytes > 0) this.#byHost.set(host, hostBytes);
    else this.#byHost.delete(host);
  }

  isOverLimit(host: string): boolean {
    const hostBytes = this.bytes > 0 ? this.#byHost.get(host) : undefined;
    return hostBytes !== undefined && !fitsThreshold(2 * this.#responses.capacityBytes - this.bytes, hostBytes, 0);
  }
}
