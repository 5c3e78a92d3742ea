import type { Clock, Timer } from "../../lib/ports/clock.ts";

/** The initial delay from the start of a failed attempt to the next attempt. It doubles after each further failure. */
const FIRST_WAIT_MS = 100;
const MAX_WAIT_MS = 1000;
/**
 * The maximum delay if the peer's port is closed. Dialing a closed port is cheap, and a peer that starts with an empty
 * disk must be contacted by its cluster soon after it opens the port (see `listeners/early-peers`).
 */
const MAX_REFUSED_WAIT_MS = 200;

export interface DialBackoffOptions {
  readonly clock: Clock;
  /** Called when the peer has responded, so that any request may be sent to it. */
  readonly onReachable: () => void;
  /** Called when an attempt has failed and the peer is unreachable. */
  readonly onFailed: () => void;
  /** Called for the first refused attempt after the last stream has closed. */
  readonly onGone: () => void;
}

/**
 * Limits connection attempts to one peer. There is no limit while the peer is reachable, which means that a dialed
 * stream is up or the last attempt got any response.
 *
 * Otherwise the streams dial one at a time with a growing delay, and all other traffic waits for their result. Without
 * this, a restarting peer would get a burst of connections from every channel of every member. A proxy or a connection
 * table in between would get repeated bursts for as long as the peer is down.
 */
export class DialBackoff {
  readonly #options: DialBackoffOptions;
  readonly #queuedDials = new Set<() => void>();
  #isReachable = false;
  /** The number of attempts in progress. */
  #pendingDials = 0;
  #openStreams = 0;
  #hasHadStreamSinceRefusal = false;
  #lastDialMs = Number.NEGATIVE_INFINITY;
  #waitMs = 0;
  #shouldSkipWait = false;
  #timer: Timer | undefined;

  constructor(options: DialBackoffOptions) {
    this.#options = options;
  }

  /** Whether the peer is known to be reachable. */
  get isReachable(): boolean {
    return this.#isReachable;
  }

  /**
   * Runs `dial` as soon as an attempt is allowed, possibly immediately. The caller must then call `onResponse` or
   * `onFailure`. Returns a function that removes `dial` from the queue.
   */
  enqueue(dial: () => void): () => void {
    this.#queuedDials.add(dial);
    this.#startDials();
    return () => {
      this.#queuedDials.delete(dial);
    };
  }

  /** Records that the peer responded to an attempt. */
  onResponse(): void {
    this.#pendingDials--;
    this.#waitMs = 0;
    this.#shouldSkipWait = false;
    if (!this.#isReachable) {
      this.#isReachable = true;
      this.#options.onReachable();
    }
    this.#startDials();
  }

  /** Records that an attempt got no response. `isRefused` means that the port is closed. */
  onFailure(isRefused = false): void {
    this.#pendingDials--;
    this.#isReachable = this.#openStreams > 0;
    this.#waitMs = Math.min(Math.max(2 * this.#waitMs, FIRST_WAIT_MS), isRefused ? MAX_REFUSED_WAIT_MS : MAX_WAIT_MS);
    if (!this.#isReachable) this.#options.onFailed();
    if (!this.#isReachable && isRefused && this.#hasHadStreamSinceRefusal) {
      this.#hasHadStreamSinceRefusal = false;
      this.#options.onGone();
    }
    this.#startDials();
  }

  onStreamOpened(): void {
    this.#openStreams++;
    this.#hasHadStreamSinceRefusal = true;
  }

  /** Records a closed stream. After the last one, the peer is not known to be reachable. */
  onStreamClosed(): void {
    this.#openStreams--;
    if (this.#openStreams === 0) this.#isReachable = false;
  }

  /**
   * Allows the next attempt immediately, because the peer seems to be back or has new URLs. It does not even wait for
   * an attempt in progress, which may have started too early and may hang until its timeout.
   */
  retryNow(): void {
    this.#shouldSkipWait = !this.#isReachable;
    this.#waitMs = 0;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#startDials();
  }

  close(): void {
    this.#timer?.cancel();
    this.#queuedDials.clear();
  }

  #startDials(): void {
    for (const dial of this.#queuedDials) {
      if (!this.#isReachable && !this.#shouldSkipWait && (this.#pendingDials > 0 || this.#mustWait())) return;
      this.#shouldSkipWait = false;
      this.#queuedDials.delete(dial);
      this.#pendingDials++;
      this.#lastDialMs = this.#options.clock.monotonicMs();
      dial();
    }
  }

  #mustWait(): boolean {
    const { clock } = this.#options;
    const remainingMs = this.#lastDialMs + this.#waitMs - clock.monotonicMs();
    if (remainingMs <= 0) return false;
    this.#timer ??= clock.after(remainingMs, () => {
      this.#timer = undefined;
      this.#startDials();
    });
    return true;
  }
}
