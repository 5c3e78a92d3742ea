import type { Clock, Timer } from "../../ports/clock.ts";

/** A response counts if its watcher has had one within this time: the two could have been one. */
const REPEAT_WINDOW_MS = 100;
/** A stream may have 2000 of those a second, */
const RESPONSE_COST_MS = 0.5;
/** and be so far ahead of that. */
const BURST_MS = 100;
/** The longest that an event waits for others, short of a flood. */
const MAX_DELAY_MS = 50;
/**
 * A response with so many events tells of a flood: hundreds a second for one watcher. It counts twice, and the next rest may be twice as
 * long, which is how often etcd serves watchers that do not keep up.
 */
const HIGH_RATE_EVENTS = 16;
/** With fewer responses to send, a stream never rests. */
const MIN_RESPONSES_TO_DELAY = 32;

/**
 * Batches the responses of a busy watch stream. If many watchers get a response for every revision, the stream pauses
 * briefly, so that each gets several revisions in one response. A response costs a client several times as much as an
 * event in it.
 */
export class WatchBatcher {
  readonly #clock: Clock;
  #roundStartMs = 0;
  /** When the responses so far are paid for. */
  #nextSendMs = Number.NEGATIVE_INFINITY;
  /** 2 in a flood, else 1. */
  #weight = 1;
  #delay: { readonly timer: Timer; readonly end: () => void } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** So many responses are about to be sent. Undefined: at once. */
  beforeRound(responses: number): Promise<void> | undefined {
    const nowMs = (this.#roundStartMs = this.#clock.monotonicMs());
    this.#nextSendMs = Math.min(Math.max(this.#nextSendMs, nowMs - BURST_MS), nowMs + this.#weight * MAX_DELAY_MS);
    if (responses < MIN_RESPONSES_TO_DELAY || this.#nextSendMs <= nowMs) return undefined;
    return new Promise((end) => {
      this.#delay = { end, timer: this.#clock.after(this.#nextSendMs - nowMs, () => this.wake()) };
    });
  }

  onResponse(watcher: { lastResponseMs: number }, events: number): void {
    this.#weight = events < HIGH_RATE_EVENTS ? 1 : 2;
    if (this.#roundStartMs - watcher.lastResponseMs < this.#weight * REPEAT_WINDOW_MS)
      this.#nextSendMs += this.#weight * RESPONSE_COST_MS;
    watcher.lastResponseMs = this.#roundStartMs;
  }

  /** Ends a rest early. */
  wake(): void {
    this.#delay?.timer.cancel();
    this.#delay?.end();
    this.#delay = undefined;
  }
}
