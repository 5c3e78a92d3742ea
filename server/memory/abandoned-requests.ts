/**
 * Tracks the memory of abandoned requests by client host. A request is abandoned if the client has canceled it while
 * its handler is still waiting, for example for a leader or for the password hasher. Such a request belongs to no
 * connection, so closing a connection would not free it. Instead, the member rejects new requests from a host that has
 * abandoned too many.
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

  /** Checks whether the total exceeds the limit, and this host uses at least an equal share of the limit. */
  isOverLimit(host: string): boolean {
    return this.#bytes > this.#maxBytes && (this.#byHost.get(host) ?? 0) >= this.#maxBytes / this.#byHost.size;
  }
}
