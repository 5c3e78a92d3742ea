/** Frames that get nobody further, which a client may send at once. */
const BURST = 10_000;
/** And a second. */
const PER_SECOND = 1000;
/** And for each request and each part of an answer: reading one takes up to two updates of windows and a ping. */
const PER_PROGRESS = 4;

/**
 * Counts the frames with which a client only makes work: pings, settings, resets, empty data. Whoever cancels many calls or
 * reads a large stream never comes near the limit.
 */
export class FrameRateLimiter {
  #tokens = BURST;
  #lastMs = 0;
  #lastProgress = 0;

  /** Takes one, or as many as a frame makes work for; false: too many have come. `progress` counts requests and parts of answers. */
  spend(nowMs: number, progress: number, frames = 1): boolean {
    if (this.#tokens < frames) {
      const earned = ((nowMs - this.#lastMs) / 1000) * PER_SECOND + (progress - this.#lastProgress) * PER_PROGRESS;
      this.#tokens = Math.min(BURST, this.#tokens + earned);
      this.#lastMs = nowMs;
      this.#lastProgress = progress;
    }
    this.#tokens -= frames;
    return this.#tokens >= 0;
  }
}
