import { Backoff } from "./backoff.ts";
import { isAborted } from "./is-aborted.ts";
import { isTransientFailure } from "./transient-failure.ts";
import type { Timing } from "./timing.ts";

/** What goes on with a stream, and until when. */
export interface ResumingStreamOptions {
  readonly client: { connect(): Promise<void> };
  readonly timing: Timing;
  /** Ends it without an error. */
  readonly signal: AbortSignal | undefined;
}

/**
 * What one stream after the other tells: whenever one ends, or fails in a way that may pass, the next one begins after a
 * pause, at the next endpoint if need be. What is undefined says only that there is progress: then pauses are short again.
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
