import { after } from "../timers/after.ts";

/** The time that a client lives by: real, or a test's. */
export interface Timing {
  /** Monotonic. */
  nowMs(): number;
  /** Resolves after this time, or at once when the signal is aborted. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/** The time of this process. */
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
