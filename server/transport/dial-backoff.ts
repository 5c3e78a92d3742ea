import type { Clock, Timer } from "../ports/clock.ts";

/** From the begin of an attempt that fails to the next one: this at first, twice as long after each further failure. */
const FIRST_WAIT_MS = 100;
const MAX_WAIT_MS = 1000;
/** A closed port burdens nobody, and a process that opens it on an empty disk has to hear of its cluster soon (`main/listeners/early-peers`). */
const MAX_REFUSED_WAIT_MS = 200;

export interface DialBackoffOptions {
  readonly clock: Clock;
  /** The peer has answered: it may be asked for anything. */
  readonly onReachable: () => void;
  /** It is still not there. */
  readonly onFailed: () => void;
}

/**
 * Who may open a connection to a peer. Everybody may while the peer is known to be there: a stream that was dialed is up,
 * or the last attempt was answered in whatever way. Otherwise the streams try one at a time, ever less often, and all else waits
 * for what they find: a peer that restarts would be met by a burst of connections from every channel of every member, and
 * what stands between (a proxy, a table of connections) by one burst after the other while it is away.
 */
export class DialBackoff {
  readonly #options: DialBackoffOptions;
  readonly #waiting = new Set<() => void>();
  #isReachable = false;
  /** Attempts that are neither answered nor failed. */
  #pendingDials = 0;
  #streams = 0;
  #lastDialMs = Number.NEGATIVE_INFINITY;
  #waitMs = 0;
  #shouldSkipWait = false;
  #timer: Timer | undefined;

  constructor(options: DialBackoffOptions) {
    this.#options = options;
  }

  /** Whether the peer is known to be there. */
  get isReachable(): boolean {
    return this.#isReachable;
  }

  /** Runs `dial` when its turn has come, maybe at once; `answered` or `failed` is to follow. The result takes it back. */
  enqueue(dial: () => void): () => void {
    this.#waiting.add(dial);
    this.#startDials();
    return () => {
      this.#waiting.delete(dial);
    };
  }

  /** The peer answered an attempt. */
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

  /** An attempt ended without an answer; `isRefused`: nothing listens at the port. */
  onFailure(isRefused = false): void {
    this.#pendingDials--;
    this.#isReachable = this.#streams > 0;
    this.#waitMs = Math.min(Math.max(2 * this.#waitMs, FIRST_WAIT_MS), isRefused ? MAX_REFUSED_WAIT_MS : MAX_WAIT_MS);
    if (!this.#isReachable) this.#options.onFailed();
    this.#startDials();
  }

  onStreamOpened(): void {
    this.#streams++;
  }

  /** With the last stream goes what was known of the peer. */
  onStreamClosed(): void {
    this.#streams--;
    if (this.#streams === 0) this.#isReachable = false;
  }

  /**
   * The peer seems to be back, or somewhere else: the next attempt waits for nothing, not even for the one under way, which
   * may have begun too early and hang until its timeout.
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
    this.#waiting.clear();
  }

  #startDials(): void {
    for (const dial of this.#waiting) {
      if (!this.#isReachable && !this.#shouldSkipWait && (this.#pendingDials > 0 || this.#mustWait())) return;
      this.#shouldSkipWait = false;
      this.#waiting.delete(dial);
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
