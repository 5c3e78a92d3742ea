import type { Clock, Timer } from "../../ports/clock.ts";

/** A response counts if its watcher has had one within this time: the two could have been one. */
const REPEAT_MS = 100;
/** A stream may have 2000 of those a second, */
const RESPONSE_MS = 0.5;
/** and be so far ahead of that. */
const BURST_MS = 100;
/** The longest that an event waits for others, short of a flood. */
const MAX_REST_MS = 50;
/**
 * A response with so many events tells of a flood: hundreds a second for one watcher. It counts twice, and the next rest may be twice as
 * long, which is how often etcd serves watchers that do not keep up.
 */
const FLOOD_EVENTS = 16;
/** With fewer responses to send, a stream never rests. */
const LEAST_RESPONSES = 32;

/**
 * Batches the responses of a busy watch stream. If many watchers get a response for every revision, the stream pauses
 * briefly, so that each gets several revisions in one response. A response costs a client several times as much as an
 * event in it.
 */
export class WatchBatcher {
  readonly #clock: Clock;
  #roundMs = 0;
  /** When the responses so far are paid for. */
  #paidMs = Number.NEGATIVE_INFINITY;
  /** 2 in a flood, else 1. */
  #weight = 1;
  #rest: { readonly timer: Timer; readonly end: () => void } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** So many responses are about to be sent. Undefined: at once. */
  beforeRound(responses: number): Promise<void> | undefined {
    const nowMs = (this.#roundMs = this.#clock.monotonicMs());
    this.#paidMs = Math.min(Math.max(this.#paidMs, nowMs - BURST_MS), nowMs + this.#weight * MAX_REST_MS);
    if (responses < LEAST_RESPONSES || this.#paidMs <= nowMs) return undefined;
    return new Promise((end) => {
      this.#rest = { end, timer: this.#clock.after(this.#paidMs - nowMs, () => this.wake()) };
    });
  }

  onResponse(watcher: { toldMs: number }, events: number): void {
    this.#weight = events < FLOOD_EVENTS ? 1 : 2;
    if (this.#roundMs - watcher.toldMs < this.#weight * REPEAT_MS) this.#paidMs += this.#weight * RESPONSE_MS;
    watcher.toldMs = this.#roundMs;
  }

  /** Ends a rest early. */
  wake(): void {
    this.#rest?.timer.cancel();
    this.#rest?.end();
    this.#rest = undefined;
  }
}
