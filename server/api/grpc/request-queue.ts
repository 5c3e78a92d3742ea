import { setImmediate as nextIteration } from "node:timers/promises";
import { Fifo } from "../../lib/base/fifo.ts";

/** The number of queued requests at which backpressure is applied to the client. */
const MAX_QUEUED_REQUESTS = 64;
/**
 * The maximum number of requests that a handler receives in one event-loop iteration. One frame may hold thousands of
 * small requests.
 */
const MAX_REQUESTS_PER_ITERATION = 64;

/** A source of requests that supports backpressure. */
export interface Pausable {
  pause(): unknown;
  resume(): unknown;
  /** Called when the reader has finished with the oldest request. */
  onRead?(): void;
}

/** Turns a stream of pushed requests into an async iterable. It pauses the source when the reader is slow. */
export class RequestQueue<T extends object> implements AsyncIterable<T> {
  readonly #source: Pausable;
  readonly #queue = new Fifo<T>();
  #hasEnded = false;
  #wakeReader: (() => void) | undefined;

  constructor(source: Pausable) {
    this.#source = source;
  }

  push(request: T): void {
    this.#queue.push(request);
    if (this.#queue.length >= MAX_QUEUED_REQUESTS) this.#source.pause();
    this.#notify();
  }

  end(): void {
    this.#hasEnded = true;
    this.#notify();
  }

  /** Ends the queue and discards the queued requests. */
  abandon(): void {
    this.#queue.clear();
    this.end();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<T> {
    let remaining = MAX_REQUESTS_PER_ITERATION;
    for (;;) {
      const next = this.#queue.take();
      if (next !== undefined) {
        if (this.#queue.length === MAX_QUEUED_REQUESTS - 1) this.#source.resume();
        yield next;
        this.#source.onRead?.();
        if (--remaining > 0) continue;
        await nextIteration();
      } else {
        if (this.#hasEnded) return;
        await new Promise<void>((resolve) => {
          this.#wakeReader = resolve;
        });
      }
      remaining = MAX_REQUESTS_PER_ITERATION;
    }
  }

  #notify(): void {
    const wake = this.#wakeReader;
    this.#wakeReader = undefined;
    wake?.();
  }
}
