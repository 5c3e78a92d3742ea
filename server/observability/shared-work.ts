import { pause } from "../timers/pause.ts";

/** After each it rests for so many times as long as it took. */
const IDLE_FACTOR = 3;

/**
 * Makes something for all who ask for it before it is begun, one after the other. However many ask, it takes a quarter of this
 * thread's time at most.
 */
export function sharedWork<T>(task: () => Promise<T>): () => Promise<T> {
  let idle: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  const begin = async (): Promise<T> => {
    await idle;
    next = undefined;
    const startMs = performance.now();
    const running = task();
    idle = running
      .catch(() => undefined)
      .then(() => pause(IDLE_FACTOR * (performance.now() - startMs), { keepsAlive: false }));
    return running;
  };
  return () => (next ??= begin());
}
