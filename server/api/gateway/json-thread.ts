import type { Worker } from "node:worker_threads";
import { isBorrowedBuffer } from "../../lib/base/buffer-pool.ts";
import { must } from "../../lib/base/assert.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import { Heap } from "../../lib/base/heap.ts";
import { startWorker } from "../../lib/threads/start-worker.ts";

/** A message to convert. A string is JSON. Bytes are protobuf, and their buffer may be transferred to the worker. */
export interface JsonJob {
  readonly typeName: string;
  readonly content: string | Uint8Array;
}

/** The converted message, as protobuf or as JSON in UTF-8, or the reason why the conversion failed. */
export type JsonResult = { readonly content: Uint8Array<ArrayBuffer> } | { readonly failure: string };

/** The call that a job belongs to. */
export interface JsonJobContext {
  readonly isCancelled: boolean;
}

interface QueuedJob {
  readonly context: JsonJobContext | undefined;
  readonly job: JsonJob;
  readonly completion: PromiseWithResolvers<JsonResult>;
  /**
   * The job's priority: the time at which it was queued, plus a delay that grows with its size. The job with the
   * earliest value runs next.
   */
  readonly dueMs: number;
}

/**
 * The delay that each byte or character adds to a job's `dueMs`. It is about fifty times the time needed to convert
 * that byte.
 */
const DELAY_PER_BYTE_MS = 1 / 1000;

/** The jobs of canceled calls are removed each time this many bytes have been queued. */
const SWEEP_INTERVAL_BYTES = 16 * 1024 * 1024;

/**
 * Converts large messages to and from JSON in a worker thread, one at a time, because 8 MB of JSON can take seconds.
 * Small jobs can overtake large ones, but no job starves. The thread starts on demand and does not keep the process
 * alive.
 */
export class JsonThread {
  #worker: Worker | undefined;
  readonly #queue = new Heap<QueuedJob>((a, b) => a.dueMs < b.dueMs);
  #current: QueuedJob | undefined;
  #bytesSinceSweep = 0;

  /** Queues a conversion. It may reject with the fault `canceled` if the call is canceled while the job is queued. */
  convert(job: JsonJob, context?: JsonJobContext): Promise<JsonResult> {
    const completion = Promise.withResolvers<JsonResult>();
    this.#queue.push({ job, context, completion, dueMs: performance.now() + job.content.length * DELAY_PER_BYTE_MS });
    this.#bytesSinceSweep += job.content.length;
    if (this.#bytesSinceSweep >= SWEEP_INTERVAL_BYTES) this.#removeCanceledJobs();
    this.#runNext();
    return completion.promise;
  }

  #removeCanceledJobs(): void {
    this.#bytesSinceSweep = 0;
    const remaining: QueuedJob[] = [];
    for (let next = this.#queue.pop(); next; next = this.#queue.pop()) {
      if (next.context?.isCancelled === true) next.completion.reject(new DomainError("canceled"));
      else remaining.push(next);
    }
    for (const queuedJob of remaining) this.#queue.push(queuedJob);
  }

  #runNext(): void {
    if (this.#current) return;
    this.#current = this.#queue.pop();
    if (!this.#current) return;
    this.#worker ??= this.#start();
    const { content } = this.#current.job;
    // Transfer the buffer if possible. Copying hundreds of megabytes would block the event loop.
    const canTransfer =
      typeof content !== "string" && (content.byteLength === content.buffer.byteLength || isBorrowedBuffer(content));
    this.#worker.postMessage(this.#current.job, canTransfer ? [content.buffer as ArrayBuffer] : []);
  }

  #start(): Worker {
    const worker = startWorker("json-thread-worker");
    worker.unref();
    worker.on("message", (result: JsonResult) => {
      this.#finishCurrent().resolve(result);
    });
    // The worker has failed, typically because it ran out of memory. The current job fails, and the next job starts a
    // new worker.
    worker.on("error", (error) => {
      this.#worker = undefined;
      this.#finishCurrent().reject(error);
    });
    return worker;
  }

  /** Removes the current job and starts the next one. Returns the removed job's promise, for the caller to settle. */
  #finishCurrent(): PromiseWithResolvers<JsonResult> {
    const { completion } = must(this.#current, "a worker result belongs to the current job");
    this.#current = undefined;
    this.#runNext();
    return completion;
  }
}
