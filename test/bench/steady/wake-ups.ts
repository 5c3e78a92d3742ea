import { readThreadFiles } from "../shared/cpu-meter.ts";

const SWITCHES = /^voluntary_ctxt_switches:\s+(\d+)$/m;

/** How often each thread of a process has gone to sleep, by its ID. */
export type WakeUps = ReadonlyMap<string, number>;

/** Reads the voluntary context switches. The involuntary ones are preemptions, which depend on other programs. */
export function readWakeUps(pid: number): WakeUps {
  return new Map(
    readThreadFiles(pid, "status").map(([thread, status]) => [thread, Number(SWITCHES.exec(status)?.[1])]),
  );
}

/** Returns the wake-ups of all threads between two readings. A thread that has exited in between does not count. */
export function wakeUpsBetween(start: WakeUps, end: WakeUps): number {
  return [...end].reduce((sum, [thread, count]) => sum + count - (start.get(thread) ?? 0), 0);
}
