import { StoreError } from "./object-store.ts";

/** The maximum number of attempts for one store request, including the first. */
const MAX_ATTEMPTS = 6;
const FIRST_PAUSE_MS = 250;
const MAX_PAUSE_MS = 8000;

/** The dependencies of `withRetries`. */
export interface RetryDependencies {
  readonly pause: (ms: number) => Promise<void>;
  /** Writes a line to the Job's log. */
  readonly log: (line: string) => void;
}

/**
 * Retries a request while the store is unavailable, with exponential backoff. The pauses add up to about 8 s. A request
 * that is not idempotent, such as completing an upload, can use `attempt` to detect that it is a retry.
 */
export async function withRetries<T>(
  dependencies: RetryDependencies,
  operation: string,
  request: (attempt: number) => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await request(attempt);
    } catch (error) {
      const isTransient = error instanceof StoreError && error.fault === "Unavailable";
      if (!isTransient || attempt >= MAX_ATTEMPTS) throw error;
      const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** (attempt - 1), MAX_PAUSE_MS);
      dependencies.log(`${operation}: ${error.message}; attempt ${String(attempt + 1)} in ${String(pauseMs)} ms`);
      await dependencies.pause(pauseMs);
    }
  }
}
