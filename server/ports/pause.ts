import type { Clock } from "./clock.ts";

/** Lets everything else that is due happen first. */
export function nextIteration(clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    clock.nextIteration(resolve);
  });
}

/** Waits. */
export function pause(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(delayMs, resolve);
  });
}
