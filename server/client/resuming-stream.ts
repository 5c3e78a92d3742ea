import { Backoff } from "./backoff.ts";
import { isTransientFailure } from "./transient-failure.ts";
import type { Timing } from "./timing.ts";

/** The dependencies of `resumingStream`. */
export interface ResumingStreamOptions {
  readonly client: { connect(): Promise<void> };
  readonly timing: Timing;
  /** Stops the stream without an error. */
  readonly signal: AbortSignal | undefined;
}

/**
 * Yields the items of a series of streams. When a stream closes or fails with a transient error, the next one is opened
 * after a backoff, on another endpoint if necessary. An undefined item is not yielded: it only signals progress, which
 * resets the backoff.
 */
export async function* resumingStream<T>(
  { client, timing, signal }: ResumingStreamOptions,
  openStream: () => AsyncIterable<T | undefined>,
): AsyncGenerator<T, void> {
  const backoff = new Backoff();
  while (!isAborted(signal)) {
    try {
      await client.connect();
      for await (const item of openStream()) {
        backoff.reset();
        if (item !== undefined) yield item;
      }
    } catch (error) {
      if (isAborted(signal)) return;
      if (!isTransientFailure(error)) throw error;
    }
    await timing.sleep(backoff.next(), signal);
  }
}

/**
 * Checks whether a signal is aborted. It is a function because TypeScript would narrow `signal.aborted` after one check
 * and assume that it never changes.
 */
function isAborted(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true;
}
