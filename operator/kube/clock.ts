/** A running timer. */
export interface Timer {
  cancel(): void;
}

/** A source of time and timers. It is injected so that tests can control time. */
export interface Clock {
  /** Milliseconds on a monotonic clock of unspecified origin. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch. */
  unixMs(): number;
  after(delayMs: number, run: () => void): Timer;
  every(periodMs: number, run: () => void): Timer;
}

/** The real clock of the machine. */
export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  unixMs: () => Date.now(),
  after: (delayMs, run) => toTimer(setTimeout(run, delayMs)),
  every: (periodMs, run) => toTimer(setInterval(run, periodMs)),
};

/** Resolves after the delay, or as soon as the signal is aborted. Callers check the signal to tell the two apart. */
export function pause(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const finish = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    const timer = clock.after(delayMs, finish);
    signal?.addEventListener("abort", finish);
  });
}

function toTimer(timer: NodeJS.Timeout): Timer {
  return { cancel: () => clearTimeout(timer) };
}
