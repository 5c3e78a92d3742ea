import type { Clock } from "../ports/clock.ts";
import { pause } from "../ports/pause.ts";
import {
  BACKGROUND_IDLE_MS,
  BACKGROUND_PAUSE_MS,
  BACKGROUND_ROWS_PER_MS,
  MAX_BACKGROUND_ROWS,
  MIN_BACKGROUND_ROWS,
} from "./limits.ts";

/** The weight of the latest interval in the moving average. It is small, so that one stall enlarges no slice much. */
const LATEST_WEIGHT = 1 / 8;

export interface BackgroundPaceOptions {
  readonly clock: Pick<Clock, "monotonicMs" | "after">;
  /** Returns a number that changes whenever the member serves a request. */
  readonly countRequests: () => number;
  /** Checks whether something waits for the job, which then runs at full speed. */
  readonly isUrgent: () => boolean;
}

/**
 * Paces a background job beside requests. A request needs several event-loop iterations and can wait for a slice in each.
 * While requests arrive, the job therefore pauses between slices that are as small as its rate allows. On a saturated
 * member the job runs less often, and its slices grow until it has that rate again.
 */
export class BackgroundPace {
  readonly #options: BackgroundPaceOptions;
  #requests: number;
  #lastRequestMs: number;
  #isPauseDue = false;
  #lastSliceMs: number | undefined;
  #intervalMs = 0;

  constructor(options: BackgroundPaceOptions) {
    this.#options = options;
    this.#requests = options.countRequests();
    this.#lastRequestMs = options.clock.monotonicMs();
  }

  /** Returns the number of rows for the slice that begins now. */
  readonly nextRows = (): number => {
    const { clock, isUrgent } = this.#options;
    const nowMs = clock.monotonicMs();
    const intervalMs = Math.min(nowMs - (this.#lastSliceMs ?? nowMs), MAX_BACKGROUND_ROWS / BACKGROUND_ROWS_PER_MS);
    this.#lastSliceMs = nowMs;
    this.#intervalMs += (intervalMs - this.#intervalMs) * LATEST_WEIGHT;
    this.#noticeRequests();
    if (isUrgent() || nowMs - this.#lastRequestMs > BACKGROUND_IDLE_MS) return MAX_BACKGROUND_ROWS;
    return Math.max(MIN_BACKGROUND_ROWS, Math.round(this.#intervalMs * BACKGROUND_ROWS_PER_MS));
  };

  /** Like `nextRows`, for a scan. A limit costs an iterator for each slice, so there is none at full speed. */
  readonly nextRowLimit = (): number | undefined => {
    const rows = this.nextRows();
    return rows < MAX_BACKGROUND_ROWS ? rows : undefined;
  };

  /** Pauses if the member has served a request since the last pause. Call it after each slice. */
  pause(): Promise<void> | undefined {
    const { clock, isUrgent } = this.#options;
    this.#noticeRequests();
    if (!this.#isPauseDue || isUrgent()) return undefined;
    this.#isPauseDue = false;
    return pause(clock, BACKGROUND_PAUSE_MS);
  }

  #noticeRequests(): void {
    const requests = this.#options.countRequests();
    if (requests === this.#requests) return;
    this.#requests = requests;
    this.#lastRequestMs = this.#options.clock.monotonicMs();
    this.#isPauseDue = true;
  }
}
