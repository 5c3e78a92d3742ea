/**
 * Requests whose clients have given up while their handlers still wait: for a leader, a login, the hasher. They are in no
 * connection's account any more, and cutting one would not free them. So a host that leaves too many behind is refused new ones.
 */
export class AbandonedWork {
  readonly #maxBytes: number;
  readonly #byHost = new Map<string, number>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Negative when the work is over. */
  add(host: string, bytes: number): void {
    this.#bytes += bytes;
    const left = (this.#byHost.get(host) ?? 0) + bytes;
    if (left > 0) this.#byHost.set(host, left);
    else this.#byHost.delete(host);
  }

  /** Whether the limit is reached, and the host has at least an equal share in that. */
  isTooMuchOf(host: string): boolean {
    return this.#bytes > this.#maxBytes && (this.#byHost.get(host) ?? 0) >= this.#maxBytes / this.#byHost.size;
  }
}
