import type { Clock, Timer } from "../../ports/clock.ts";

/**
 * A response counts toward the rate limit if its watcher had another one within this time, because the two could have
 * been merged.
 */
const REPEAT_WINDOW_MS = 100;
/** The time that each counted response is charged. It limits a stream to 2000 of them per second. */
const RESPONSE_INTERVAL_MS = 0.5;
/** The burst allowance: how far a stream may run ahead of the rate limit. */
const BURST_MS = 100;
/** The longest time that an event waits to be batched with others, unless the event rate is high. */
const MAX_DELAY_MS = 50;
/**
 * A response with this many events indicates a high event rate: hundreds per second for one watcher. Such a response
 * counts twice, and the next delay may be twice as long. That matches the interval at which etcd serves watchers that
 * do not keep up.
 */
const HIGH_RATE_EVENTS = 16;
/** A stream with fewer responses than this to send is never delayed. */
const MIN_RESPONSES_TO_DELAY = 32;

/**
 * Batches the responses of a busy watch stream. If many watchers get a response for every revision, the stream pauses
 * briefly, so that each gets several revisions in one response. A response costs a client several times as much as an
 * event in it.
 */
export class WatchBatcher {
  readonly #clock: Clock;
  #roundStartMs = 0;
  /** The time at which the rate limit allows the next round, given the responses sent so far. */
  #nextSendMs = Number.NEGATIVE_INFINITY;
  /** 2 while the event rate is high, and otherwise 1. */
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
