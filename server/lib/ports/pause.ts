import type { Clock } from "./clock.ts";

/** Yields to the event loop, so that other pending work runs first. */
export function nextIteration(clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    clock.nextIteration(resolve);
  });
}

/** Resolves after `delayMs` on the given clock. */
export function pause(clock: Pick<Clock, "after">, delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(delayMs, resolve);
  });
}
