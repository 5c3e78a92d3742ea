import { beat, BEAT_MS, driveBeat, onBeatFrom } from "./beat.ts";

/** The longest delay that Node's timers support. They treat a longer delay as one millisecond. */
const MAX_DELAY_MS = 2 ** 31 - 1;
/** A shorter timer is always exact. */
const MIN_ROUGH_MS = BEAT_MS / 2;
/** Rough timers of at least this period run only on every fifth beat, so that more of them run together. */
const LONG_PERIOD_MS = 4000;
const LONG_GRAIN_MS = 5 * BEAT_MS;

/** A handle that cancels a scheduled timer. */
export interface RunningTimer {
  cancel(): void;
}

interface Options {
  /** See `TimerOptions` of the clock. A rough timer never keeps the process alive. */
  readonly isRough?: boolean;
}

/** Runs a function once after a delay of any length. The timer keeps the process alive unless `keepsAlive` is false. */
export function after(
  delayMs: number,
  run: () => void,
  { keepsAlive = true, isRough = false }: Options & { readonly keepsAlive?: boolean } = {},
): RunningTimer {
  if (isRough && delayMs >= MIN_ROUGH_MS) return { cancel: onBeatFrom(performance.now() + delayMs, run) };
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
export function every(periodMs: number, run: () => void, { isRough = false }: Options = {}): RunningTimer {
  if (periodMs === BEAT_MS) return everyBeat(run);
  if (isRough && periodMs >= 2 * BEAT_MS) return everyRoughly(periodMs, run);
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

function everyBeat(run: () => void): RunningTimer {
  let stopDriving: (() => void) | undefined = driveBeat();
  const timer = setInterval(() => {
    run();
    beat();
  }, BEAT_MS);
  return {
    cancel() {
      clearInterval(timer);
      stopDriving?.();
      stopDriving = undefined;
    },
  };
}

/** Ordinary lateness does not add up, so the mean period is exact. After a pause, the timer does not catch up. */
function everyRoughly(periodMs: number, run: () => void): RunningTimer {
  const grainMs = periodMs >= LONG_PERIOD_MS ? LONG_GRAIN_MS : 1;
  let dueMs = performance.now();
  let cancel = arm();
  function arm(): () => void {
    const nowMs = performance.now();
    dueMs = (nowMs - dueMs < grainMs + 1.5 * BEAT_MS ? dueMs : nowMs) + periodMs;
    return onBeatFrom(Math.ceil(dueMs / grainMs) * grainMs, () => {
      cancel = arm();
      run();
    });
  }
  return { cancel: () => cancel() };
}
