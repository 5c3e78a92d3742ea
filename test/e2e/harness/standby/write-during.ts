import { setTimeout as sleep } from "node:timers/promises";

const PAUSE_MS = 20;

/** Calls `write` with 0, 1, 2 and so on, one at a time, until `action` has ended. Returns the times and the errors. */
export async function writeDuring(write, action) {
  const [times, errors] = [[], []];
  const running = action();
  const hasEnded = Promise.allSettled([running]).then(() => true);
  do {
    const startMs = performance.now();
    await write(times.length).catch((error) => errors.push(String(error)));
    times.push(performance.now() - startMs);
  } while (!(await Promise.race([hasEnded, sleep(PAUSE_MS, false)])));
  await running;
  const sorted = times.toSorted((a, b) => a - b);
  const summary = [`${errors.length} of ${times.length} writes failed`, ...new Set(errors)].join("; ");
  return { count: times.length, errors, summary, medianMs: sorted[sorted.length >> 1], longestMs: sorted.at(-1) };
}
