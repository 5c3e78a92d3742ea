import type { Worker } from "node:worker_threads";
import { Fifo } from "../../lib/base/fifo.ts";
import { startWorker } from "../../lib/threads/start-worker.ts";
import { after, type RunningTimer } from "../../lib/timers/after.ts";

/** The worker allocates almost nothing in V8's heap. */
const WORKER_LIMITS = { maxYoungGenerationSizeMb: 1 };
/** The thread is stopped after one to two of these periods without a batch, which frees its memory. */
const IDLE_MS = 15_000;
/** How long the thread gets no batches after it has met ranges that are not in the page cache. */
const COLD_MS = 100;

/** A batch of this many ranges waits for the thread to start, which costs less than its trips to the thread pool. */
const MIN_WAITING_RANGES = 256;

/** A batch for the worker: the descriptor, position and length of each range. */
export type ReadJob = Float64Array;

/** The worker's response: the number of ranges that it has read completely, and a buffer for all ranges. */
export type ReadResult = readonly [count: number, buffer: ArrayBuffer];

/** The worker's first message, which means that it is ready for batches. */
export type ReadyMessage = "ready";

/**
 * A worker thread that reads batches of ranges from the page cache. It starts on first use. It is only an optimization,
 * so it reports no errors. The caller reads every range that the thread has left, and meets the error there.
 */
export class ReadThread {
  #worker: Worker | undefined;
  #isReady = false;
  /** The callbacks of the batches that were sent, oldest first. */
  readonly #waiters = new Fifo<(result: ReadResult | undefined) => void>();
  #unavailableUntilMs = 0;
  #idleTimer: RunningTimer | undefined;
  #wasUsed = false;

  /** Reads the first ranges. Returns undefined if the thread is not available. */
  async read(job: ReadJob): Promise<ReadResult | undefined> {
    if (performance.now() < this.#unavailableUntilMs) return undefined;
    const worker = (this.#worker ??= this.#start());
    this.#wasUsed = true;
    if (!worker || (!this.#isReady && job.length < 3 * MIN_WAITING_RANGES)) return undefined;
    const result = await new Promise<ReadResult | undefined>((resolve) => {
      this.#waiters.push(resolve);
      worker.postMessage(job, []);
    });
    if (result && 3 * result[0] < job.length) this.#unavailableUntilMs = performance.now() + COLD_MS;
    return result;
  }

  /** Stops the thread. The next batch starts a new one. */
  async stop(): Promise<void> {
    this.#isReady = false;
    await this.#worker?.terminate();
  }

  #start(): Worker | undefined {
    let worker: Worker;
    try {
      worker = startWorker("read-thread-worker", { resourceLimits: WORKER_LIMITS });
    } catch {
      // The process has reached its limit of threads or descriptors.
      this.#unavailableUntilMs = performance.now() + IDLE_MS;
      return undefined;
    }
    worker.on("message", (message: ReadResult | ReadyMessage) => {
      if (message === "ready") this.#isReady = true;
      else this.#waiters.take()?.(message);
    });
    worker.on("error", () => {
      this.#unavailableUntilMs = performance.now() + IDLE_MS;
    });
    worker.on("exit", () => this.#onExit());
    this.#stopWhenIdle();
    return worker;
  }

  #onExit(): void {
    this.#idleTimer?.cancel();
    this.#worker = undefined;
    this.#isReady = false;
    for (let resolve = this.#waiters.take(); resolve; resolve = this.#waiters.take()) resolve(undefined);
  }

  #stopWhenIdle(): void {
    const check = (): void => (this.#wasUsed || this.#waiters.length > 0 ? this.#stopWhenIdle() : void this.stop());
    this.#wasUsed = false;
    this.#idleTimer = after(IDLE_MS, check, { keepsAlive: false });
  }
}
