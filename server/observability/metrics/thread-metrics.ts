import type { Metrics } from "../../lib/ports/metrics.ts";

/** A thread with its own event loop. */
export interface MeasuredThread {
  readonly name: string;
  readonly busySeconds: number;
}

/**
 * Exports the time that the main thread and each I/O thread have not spent waiting for work. Unlike CPU time, it also
 * approaches one second per second if a CPU limit or another process keeps the thread from running.
 */
export function observeThreads(metrics: Pick<Metrics, "counterFunc">, ioThreads: readonly MeasuredThread[]): void {
  metrics.counterFunc(
    "kvorum_thread_busy_seconds_total",
    "The total time that a thread's event loop had work. Its rate is the thread's utilization.",
    () =>
      [{ name: "main", busySeconds: performance.eventLoopUtilization().active / 1000 }, ...ioThreads].map(
        ({ name, busySeconds }) => ({ labels: { thread: name }, value: busySeconds }),
      ),
  );
}
