/**
 * Counts the requests that clients have canceled while their handlers still wait, for example for a leader or for the password
 * hasher. They belong to no connection, so closing one would not free them. Instead, a host that abandons too many is refused.
 */
export class AbandonedRequests {
  readonly #maxBytes: number;
  readonly #byHost = new Map<string, number>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Adds to a host's abandoned bytes. `bytes` is negative when a handler has finished. */
  add(host: string, bytes: number): void {
    this.#bytes += bytes;
    const hostBytes = (this.#byHost.get(host) ?? 0) + bytes;
    if (hostBytes > 0) this.#byHost.set(host, hostBytes);
    else this.#byHost.delete(host);
  }

  /** Whether the limit is exceeded and the host uses at least an equal share of it. */
  isOverLimit(host: string): boolean {
    return this.#bytes > this.#maxBytes && (this.#byHost.get(host) ?? 0) >= this.#maxBytes / this.#byHost.size;
  }
}
