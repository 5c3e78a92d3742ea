import { pause } from "./pause.ts";

/** The pause after each run, as a multiple of the run's duration. */
const IDLE_FACTOR = 3;

/**
 * Wraps a task so that runs never overlap, and all callers that arrive before a run starts share its result. A pause
 * follows each run, so the task uses at most a quarter of this thread's time regardless of the number of callers.
 */
export function sharedWork<T>(task: () => Promise<T>): () => Promise<T> {
  let cooldown: Promise<unknown> = Promise.resolve();
  let nextRun: Promise<T> | undefined;
  const begin = async (): Promise<T> => {
    await cooldown;
    nextRun = undefined;
    const startMs = performance.now();
    const running = task();
    cooldown = running
      .catch(() => undefined)
      .then(() => pause(IDLE_FACTOR * (performance.now() - startMs), { keepsAlive: false }));
    return running;
  };
  return () => (nextRun ??= begin());
}
