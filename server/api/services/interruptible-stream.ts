import type { DomainError } from "../../lib/base/domain-error.ts";
import type { StreamCall, StreamHandler } from "../../lib/rpc/service.ts";
import { WrappedStream } from "./wrapped-stream.ts";

/**
 * Wraps a stream so that the member can fail it from outside its handler. To the handler, this looks like a
 * cancellation by the client: the request iterator finishes, and `drained` returns immediately.
 */
export class InterruptibleStream extends WrappedStream {
  readonly requests: AsyncIterable<unknown>;
  readonly #interruption = Promise.withResolvers<never>();
  readonly #cancelListeners: (() => void)[] = [];
  #isInterrupted = false;
  #endRequests: () => void = () => undefined;

  constructor(call: StreamCall<unknown, unknown>) {
    super(call);
    this.requests = this.#readUntilInterrupted(call.requests);
  }

  /** Runs the handler on this stream. Rejects as soon as the stream is interrupted. */
  run(handle: StreamHandler<unknown, unknown>): Promise<void> {
    return Promise.race([this.#interruption.promise, handle(this)]);
  }

  /** Fails the stream with the error. Call it only after `run`. */
  interrupt(error: DomainError): void {
    if (this.#isInterrupted) return;
    this.#isInterrupted = true;
    this.#interruption.reject(error);
    this.#endRequests();
    for (const run of this.#cancelListeners) run();
  }

  override get isCancelled(): boolean {
    return this.#isInterrupted || super.isCancelled;
  }

  override onCancelled(run: () => void): void {
    let hasRun = false;
    const once = (): void => {
      if (!hasRun) run();
      hasRun = true;
    };
    if (this.#isInterrupted) once();
    else this.#cancelListeners.push(once);
    super.onCancelled(once);
  }

  override send(message: unknown): boolean {
    return this.#isInterrupted || super.send(message);
  }

  override drained(): Promise<void> {
    return this.#isInterrupted ? Promise.resolve() : super.drained();
  }

  /**
   * Yields requests until the stream is interrupted. Each request gets its own promise, because racing them against a
   * promise that lives as long as the stream would retain them all in memory.
   */
  async *#readUntilInterrupted(requests: AsyncIterable<unknown>): AsyncGenerator<unknown> {
    const iterator = requests[Symbol.asyncIterator]();
    while (!this.#isInterrupted) {
      const next = await new Promise<IteratorResult<unknown>>((resolve, reject) => {
        this.#endRequests = () => {
          resolve({ done: true, value: undefined });
        };
        iterator.next().then(resolve, reject);
      });
      if (next.done === true) return;
      yield next.value;
    }
  }
}
