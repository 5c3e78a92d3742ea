/** The number of overhead frames that a client may send in a burst. */
const BURST = 10_000;
/** The additional frames allowed per second. */
const PER_SECOND = 1000;
/**
 * The additional frames allowed per request and per response frame. Reading one can cause two window updates and a
 * ping.
 */
const PER_PROGRESS = 4;

/**
 * Limits the rate of frames that cause work without advancing a request, such as pings, settings, resets and empty
 * data. A client that cancels many calls or reads a large stream stays far below the limit.
 */
export class FrameRateLimiter {
  #tokens = BURST;
  #lastMs = 0;
  #lastProgress = 0;

  /**
   * Charges `frames` to the client, and returns false if that exceeds the limit. `progress` is the total number of
   * requests and response frames so far.
   */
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
