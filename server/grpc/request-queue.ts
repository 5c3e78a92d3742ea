import { setImmediate as nextIteration } from "node:timers/promises";
import { Fifo } from "../base/fifo.ts";

/** The number of queued requests at which backpressure is applied to the client. */
const MAX_WAITING = 64;
/**
 * The most requests that a handler receives in one event-loop iteration. One frame may hold thousands of small ones.
 */
const MAX_PER_ITERATION = 64;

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
  readonly #waiting = new Fifo<T>();
  #ended = false;
  #wake: (() => void) | undefined;

  constructor(source: Pausable) {
    this.#source = source;
  }

  push(request: T): void {
    this.#waiting.push(request);
    if (this.#waiting.length >= MAX_WAITING) this.#source.pause();
    this.#notify();
  }

  end(): void {
    this.#ended = true;
    this.#notify();
  }

  /** Ends the queue and discards the queued requests. */
  abandon(): void {
    this.#waiting.clear();
    this.end();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<T> {
    let left = MAX_PER_ITERATION;
    for (;;) {
      const next = this.#waiting.take();
      if (next !== undefined) {
        if (this.#waiting.length === MAX_WAITING - 1) this.#source.resume();
        yield next;
        this.#source.onRead?.();
        if (--left > 0) continue;
        await nextIteration();
      } else {
        if (this.#ended) return;
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
      left = MAX_PER_ITERATION;
    }
  }

  #notify(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}
