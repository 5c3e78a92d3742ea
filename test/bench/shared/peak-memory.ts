import { processMemory } from "#/test/support/processes/process-stats.ts";
import type { Figures } from "./driver.ts";

const SAMPLE_EVERY_MS = 20;

/**
 * Adds the peak anonymous memory of the given processes, in MiB, to a task's results. The memory is sampled, because
 * the kernel's own peak value includes file-backed pages.
 */
export async function withPeakMemory(
  pidByFigure: Readonly<Record<string, number>>,
  task: Promise<Figures>,
): Promise<Figures> {
  const peaks: Record<string, number> = {};
  const sample = (): void => {
    for (const [figure, pid] of Object.entries(pidByFigure))
      peaks[figure] = Math.max(peaks[figure] ?? 0, anonymousMib(pid));
  };
  sample();
  const timer = setInterval(sample, SAMPLE_EVERY_MS);
  try {
    return { ...(await task), ...peaks };
  } finally {
    clearInterval(timer);
  }
}

/** Returns a process's anonymous memory in MiB, or 0 if the process has exited. */
export function anonymousMib(pid: number): number {
  try {
    return processMemory(pid).anonymous / 1024 ** 2;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ESRCH") return 0;
    throw error;
  }
}
