/** The longest delay that Node's timers support. They treat a longer delay as one millisecond. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/** A handle that cancels a scheduled timer. */
export interface RunningTimer {
  cancel(): void;
}

/** Runs a function once after a delay of any length. The timer keeps the process alive unless `keepsAlive` is false. */
export function after(
  delayMs: number,
  run: () => void,
  { keepsAlive = true }: { readonly keepsAlive?: boolean } = {},
): RunningTimer {
  if (delayMs > MAX_DELAY_MS) return afterLong(delayMs, run, keepsAlive);
  const timer = setTimeout(run, delayMs);
  if (!keepsAlive) timer.unref();
  return { cancel: () => clearTimeout(timer) };
}

function afterLong(delayMs: number, run: () => void, keepsAlive: boolean): RunningTimer {
  const dueMs = performance.now() + delayMs;
  let next = after(MAX_DELAY_MS, rearm, { keepsAlive });
  function rearm(): void {
    next = after(dueMs - performance.now(), run, { keepsAlive });
  }
  return { cancel: () => next.cancel() };
}

/** Runs a function repeatedly, with a period of any length. */
export function every(periodMs: number, run: () => void): RunningTimer {
  if (periodMs <= MAX_DELAY_MS) {
    const timer = setInterval(run, periodMs);
    return { cancel: () => clearInterval(timer) };
  }
  let next = after(periodMs, rearm);
  function rearm(): void {
    next = after(periodMs, rearm);
    run();
  }
  return { cancel: () => next.cancel() };
}
