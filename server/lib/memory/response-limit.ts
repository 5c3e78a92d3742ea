import { DomainError } from "../base/domain-error.ts";
import { POLL_MS, type ClientLimits } from "./client-limits.ts";

export const TOO_LARGE_REMEDY =
  "read the range in pages (limit) or with RangeStream, watch with fragment, or give the member more memory";

/** A lower limit counts as lasting after one or two periods. */
export const SHORTAGE_PERIOD_MS = 10_000;

/**
 * Follows the limit on the size of one response. A burst of connections or an incoming snapshot lowers it for a short
 * time. A response that has recently fit then waits, and any other fails at once.
 */
export class ResponseLimit {
  /** The highest limits of this period and of the previous one. */
  #peakBytes = 0;
  #previousPeakBytes = 0;
  #polls = 0;
  #nextPoll: PromiseWithResolvers<void> | undefined;

  onLimits({ maxResponseBytes }: ClientLimits): void {
    this.#peakBytes = Math.max(this.#peakBytes, maxResponseBytes);
  }

  poll(): void {
    if (++this.#polls % (SHORTAGE_PERIOD_MS / POLL_MS) === 0)
      [this.#previousPeakBytes, this.#peakBytes] = [this.#peakBytes, 0];
    this.#nextPoll?.resolve();
    this.#nextPoll = undefined;
  }

  /** Forgets the past limits. Call it when the polls stop. */
  reset(): void {
    this.poll();
    this.#peakBytes = this.#previousPeakBytes = 0;
  }

  /** Resolves at the next poll, if a response of this size has recently fit. Otherwise returns undefined. */
  retryOf(bytes: number): Promise<void> | undefined {
    if (bytes > Math.max(this.#peakBytes, this.#previousPeakBytes)) return undefined;
    return (this.#nextPoll ??= Promise.withResolvers()).promise;
  }
}

/** Returns the error for a response that exceeds the limit. */
export function tooLargeError(
  neededBytes: number,
  { maxResponseBytes, isResponseLimitReduced }: ClientLimits,
): DomainError {
  const cause = isResponseLimitReduced
    ? "the member's key index and open connections leave only that much for one response"
    : "one response may use up to a quarter of the member's memory";
  const detail =
    `(${String(neededBytes)} vs. ${String(Math.floor(maxResponseBytes))}): the response needs at least that many bytes ` +
    `of memory, and ${cause}; ${TOO_LARGE_REMEDY}`;
  return new DomainError("response-too-large", { detail });
}
