import { IMPAIRMENT_CAUSES, type ImpairmentCause } from "../../lib/base/impairment-cause.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";

/** Holds whether this member's clients should use another member, and notifies listeners of changes. */
export class Impairment {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #listeners = new Set<() => void>();
  #cause: ImpairmentCause | undefined;
  #sinceMs = 0;
  #movesStreams = false;
  #isStopAnnounced = false;
  #endsStreams = false;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Undefined unless the member is impaired (see `driver/impairment-detector.ts`). */
  get cause(): ImpairmentCause | undefined {
    return this.#cause;
  }

  /** The monotonic time at which the fault behind the current or the last impairment began. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  /** Whether the impairment has lasted long enough to move streams, and another member may be able to serve them. */
  get movesStreams(): boolean {
    return this.#movesStreams;
  }

  /** Whether the member has begun its stop. It may still serve for many seconds. */
  get isStopAnnounced(): boolean {
    return this.#isStopAnnounced;
  }

  /** Whether the stop has reached the point at which the streams end. */
  get endsStreams(): boolean {
    return this.#endsStreams;
  }

  /** Registers a listener for every change. Returns a function that unregisters it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  update(cause: ImpairmentCause | undefined, lastedMs: number, movesStreams: boolean): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#cause === undefined) this.#sinceMs = nowMs - lastedMs;
    const previous = this.#cause;
    this.#cause = cause;
    this.#movesStreams = movesStreams;
    if (cause === undefined)
      this.#logger.info("this member serves clients again", { took: `${(nowMs - this.#sinceMs).toFixed(0)}ms` });
    else if (cause !== previous)
      this.#logger.warn(`this member is impaired: ${IMPAIRMENT_CAUSES[cause]}; sending clients away`, { cause });
    else if (movesStreams) this.#logger.warn("this member is still impaired; moving its streams", { cause });
    this.#notify();
  }

  announceStop(): void {
    this.#isStopAnnounced = true;
  }

  endStreams(): void {
    this.#endsStreams = true;
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
