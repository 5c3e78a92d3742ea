import { Worker } from "node:worker_threads";
import { isBorrowedBuffer } from "../base/buffer-pool.ts";
import { must } from "../base/assert.ts";
import { DomainError } from "../base/domain-error.ts";
import { Heap } from "../base/heap.ts";

/** The same module is TypeScript in the repository and JavaScript when built. */
const WORKER_FILE = new URL(
  import.meta.url.endsWith(".ts") ? "./json-thread-worker.ts" : "./json-thread-worker.js",
  import.meta.url,
);

/** A message to be translated: JSON if it is a text, else its bytes, which may be gone afterwards. */
export interface JsonJob {
  readonly typeName: string;
  readonly content: string | Uint8Array;
}

/** It in the other form, or why there is none. */
export type JsonResult = { readonly content: string | Uint8Array } | { readonly failure: string };

/** Whom a job is for. */
export interface JsonJobContext {
  readonly isCancelled: boolean;
}

interface QueuedJob {
  readonly context: JsonJobContext | undefined;
  readonly job: JsonJob;
  readonly completion: PromiseWithResolvers<JsonResult>;
  /** Whose is the earliest is next. */
  readonly dueMs: number;
}

/** How long a job may have to wait for others, for each byte or character: about fifty times as long as it takes itself. */
const DELAY_PER_BYTE_MS = 1 / 1000;

/** Each time so many bytes have been queued, the jobs of clients that have gone are thrown out. */
const SWEEP_BYTES = 16 * 1024 * 1024;

/**
 * Translates large messages from and to JSON in a thread of its own, one after the other: 8 MB of JSON may take seconds. Who has
 * little to translate does not wait for all who have much, and nobody waits for ever. The thread starts when it is needed and
 * does not keep the process alive.
 */
export class JsonThread {
  #worker: Worker | undefined;
  readonly #waiting = new Heap<QueuedJob>((a, b) => a.dueMs < b.dueMs);
  #current: QueuedJob | undefined;
  #unsweptBytes = 0;

  /** Fault: canceled, possibly, if the asker leaves while the job waits. */
  convert(job: JsonJob, context?: JsonJobContext): Promise<JsonResult> {
    const completion = Promise.withResolvers<JsonResult>();
    this.#waiting.push({ job, context, completion, dueMs: performance.now() + job.content.length * DELAY_PER_BYTE_MS });
    this.#unsweptBytes += job.content.length;
    if (this.#unsweptBytes >= SWEEP_BYTES) this.#sweep();
    this.#runNext();
    return completion.promise;
  }

  #sweep(): void {
    this.#unsweptBytes = 0;
    const remaining: QueuedJob[] = [];
    for (let next = this.#waiting.pop(); next; next = this.#waiting.pop()) {
      if (next.context?.isCancelled === true) next.completion.reject(new DomainError("canceled"));
      else remaining.push(next);
    }
    for (const waiting of remaining) this.#waiting.push(waiting);
  }

  #runNext(): void {
    if (this.#current) return;
    this.#current = this.#waiting.pop();
    if (!this.#current) return;
    this.#worker ??= this.#start();
    const { content } = this.#current.job;
    // To copy some hundred megabytes would hold up everybody else.
    const canTransfer =
      typeof content !== "string" && (content.byteLength === content.buffer.byteLength || isBorrowedBuffer(content));
    this.#worker.postMessage(this.#current.job, canTransfer ? [content.buffer as ArrayBuffer] : []);
  }

  #start(): Worker {
    const worker = new Worker(WORKER_FILE);
    worker.unref();
    worker.on("message", (result: JsonResult) => {
      this.#finishCurrent().resolve(result);
    });
    // It has run out of memory: whoever asked for that hears of it, and the next one gets another thread.
    worker.on("error", (error) => {
      this.#worker = undefined;
      this.#finishCurrent().reject(error);
    });
    return worker;
  }

  /** The job at hand is done, and the next one begins. */
  #finishCurrent(): PromiseWithResolvers<JsonResult> {
    const { completion } = must(this.#current, "a result belongs to a pending request");
    this.#current = undefined;
    this.#runNext();
    return completion;
  }
}
