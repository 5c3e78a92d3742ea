import { after } from "../lib/timers/after.ts";

/** The clock and timer that the client uses. Tests can supply their own. */
export interface Timing {
  /** Returns the time on a monotonic clock, in milliseconds. */
  nowMs(): number;
  /** Resolves after `ms` milliseconds, or as soon as `signal` is aborted. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/** The real clock and timers of this process. */
export const realTiming: Timing = {
  nowMs: () => performance.now(),
  sleep: (ms, signal) =>
    new Promise((resolve) => {
      if (signal?.aborted === true) return resolve();
      const finish = (): void => {
        timer.cancel();
        signal?.removeEventListener("abort", finish);
        resolve();
      };
      const timer = after(ms, finish);
      signal?.addEventListener("abort", finish);
    }),
};
