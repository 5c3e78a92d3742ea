/** The number of overhead frames that a client may send in a burst. An overhead frame does not advance a request. */
const MAX_BURST_FRAMES = 10_000;
/** The additional frames allowed per second. */
const FRAMES_PER_SECOND = 1000;
/**
 * The additional frames allowed for each request and for each response frame. A client that reads one response frame
 * may send two window updates and a ping.
 */
const FRAMES_PER_REQUEST_OR_RESPONSE = 4;

/**
 * A token bucket that limits the rate of frames that cause work without advancing a request, such as pings, settings,
 * resets and empty DATA frames. A client that cancels many calls or reads a large stream stays far below the limit.
 */
export class FrameRateLimiter {
  #tokens = MAX_BURST_FRAMES;
  #lastRefillMs = 0;
  #lastActivityCount = 0;

  /**
   * Takes one token for each of `frames`, and returns false if the client has exceeded the limit. `activityCount` is
   * the total number of requests and response frames on the connection so far.
   */
  tryConsume(nowMs: number, activityCount: number, frames = 1): boolean {
    if (this.#tokens < frames) {
      const newTokens =
        ((nowMs - this.#lastRefillMs) / 1000) * FRAMES_PER_SECOND +
        (activityCount - this.#lastActivityCount) * FRAMES_PER_REQUEST_OR_RESPONSE;
      this.#tokens = Math.min(MAX_BURST_FRAMES, this.#tokens + newTokens);
      this.#lastRefillMs = nowMs;
      this.#lastActivityCount = activityCount;
    }
    this.#tokens -= frames;
    return this.#tokens >= 0;
  }
}
