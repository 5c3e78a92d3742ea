import type { Worker } from "node:worker_threads";
import type { CheckResult } from "../../api/services/admin/health-checks.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";

/** The wait is counted in polls, so that a pause of the whole process does not count against a thread. */
const POLL_MS = 250;
/** How long one iteration of a thread's event loop may last. It equals the timeout of the operator's probes. */
export const MAX_ITERATION_MS = 5000;

/**
 * Finds out whether a thread's event loop still runs. The thread must echo each message of its parent. A ping does not
 * pass through the rings, so it waits for one iteration, however much work the thread has queued.
 */
export class ThreadPing {
  readonly #worker: Pick<Worker, "postMessage">;
  readonly #clock: Pick<Clock, "every">;
  #pending: { readonly result: PromiseWithResolvers<boolean>; readonly timer: Timer } | undefined;

  constructor(worker: Pick<Worker, "postMessage" | "on">, clock: Pick<Clock, "every">) {
    this.#worker = worker;
    this.#clock = clock;
    worker.on("message", () => {
      this.#pending?.timer.cancel();
      this.#pending?.result.resolve(true);
      this.#pending = undefined;
    });
  }

  /** All callers share one ping. Once it is overdue, they get false at once, until the thread responds. */
  isResponsive(): Promise<boolean> {
    if (this.#pending) return this.#pending.result.promise;
    const result = Promise.withResolvers<boolean>();
    let waitedMs = 0;
    const timer = this.#clock.every(POLL_MS, () => {
      waitedMs += POLL_MS;
      if (waitedMs < MAX_ITERATION_MS) return;
      timer.cancel();
      result.resolve(false);
    });
    this.#pending = { result, timer };
    this.#worker.postMessage("ping", []);
    return result.promise;
  }
}

/** The health check of a member's I/O threads. A stuck main thread needs none, because it responds to no probe. */
export async function checkThreads(
  threads: readonly { readonly name: string; readonly ping: ThreadPing }[],
): Promise<CheckResult> {
  const results = await Promise.all(threads.map(({ ping }) => ping.isResponsive()));
  const stuck = threads[results.indexOf(false)];
  if (!stuck) return { isHealthy: true, reason: "" };
  const reason = `the I/O thread ${stuck.name} is stuck; check the volume of the TLS files, and restart the member`;
  return { isHealthy: false, reason };
}
