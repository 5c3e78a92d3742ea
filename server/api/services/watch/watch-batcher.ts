import type { Clock, Timer } from "../../../lib/ports/clock.ts";

/**
 * A response counts toward the rate limit only if the same watcher received another response within this time, because
 * the two could have been merged.
 */
const REPEAT_WINDOW_MS = 100;
/**
 * The time by which each response that counts toward the rate limit postpones the next round. This limits a stream to
 * 2000 such responses per second.
 */
const RESPONSE_INTERVAL_MS = 0.5;
/** The burst allowance: how far a stream may run ahead of the rate limit. */
const BURST_MS = 100;
/** The longest time that an event waits to be batched with others, unless the event rate is high. */
const MAX_DELAY_MS = 50;
/**
 * A response with at least this many events indicates a high event rate: hundreds per second for one watcher. Such a
 * response counts twice toward the rate limit, and the next delay may be twice as long. The doubled delay matches the
 * interval at which etcd serves watchers that do not keep up.
 */
const HIGH_RATE_EVENTS = 16;
/** A stream with fewer responses than this to send is never delayed. */
const MIN_RESPONSES_TO_DELAY = 32;

/**
 * Rate-limits a busy watch stream, so that its events are batched. The stream sends its queued responses in rounds. If
 * many watchers get a response for every revision, the next round is delayed briefly, so that each watcher gets several
 * revisions in one response. This helps the client, for which handling a response is several times as expensive as
 * handling one more event.
 */
export class WatchBatcher {
  readonly #clock: Clock;
  #roundStartMs = 0;
  /** The time at which the rate limit allows the next round, given the responses sent so far. */
  #nextSendMs = Number.NEGATIVE_INFINITY;
  /**
   * The multiplier for the response interval, the repeat window and the maximum delay. It is 2 while the event rate is
   * high, and otherwise 1.
   */
  #rateMultiplier = 1;
  #delay: { readonly timer: Timer; readonly end: () => void } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Call before sending a round of `responses` responses. Returns a promise to wait for, or undefined if they may be
   * sent immediately.
   */
  beforeRound(responses: number): Promise<void> | undefined {
    const nowMs = (this.#roundStartMs = this.#clock.monotonicMs());
    this.#nextSendMs = Math.min(
      Math.max(this.#nextSendMs, nowMs - BURST_MS),
      nowMs + this.#rateMultiplier * MAX_DELAY_MS,
    );
    if (responses < MIN_RESPONSES_TO_DELAY || this.#nextSendMs <= nowMs) return undefined;
    return new Promise((end) => {
      this.#delay = { end, timer: this.#clock.after(this.#nextSendMs - nowMs, () => this.wake()) };
    });
  }

  onResponse(watcher: { lastResponseMs: number }, events: number): void {
    this.#rateMultiplier = events < HIGH_RATE_EVENTS ? 1 : 2;
    if (this.#roundStartMs - watcher.lastResponseMs < this.#rateMultiplier * REPEAT_WINDOW_MS)
      this.#nextSendMs += this.#rateMultiplier * RESPONSE_INTERVAL_MS;
    watcher.lastResponseMs = this.#roundStartMs;
  }

  /** Ends the current delay early. */
  wake(): void {
    this.#delay?.timer.cancel();
    this.#delay?.end();
    this.#delay = undefined;
  }
}
