import type { DuplexStream } from "#/server/client/calls.ts";

/**
 * A duplex stream whose server side the test controls. The test can inspect the requests, and decides when responses
 * arrive and when the stream ends.
 */
export class ScriptedStream<Request, Response> implements DuplexStream<Request, Response> {
  readonly sent: Request[] = [];
  isCancelled = false;
  readonly #responses: Response[] = [];
  #ended: { readonly error: Error | undefined } | undefined;
  #wake: () => void = () => {};

  respond(response: Response): void {
    this.#responses.push(response);
    this.#wake();
  }

  /** Ends the stream, as the server or a failed connection would. */
  finish(error?: Error): void {
    this.#ended ??= { error };
    this.#wake();
  }

  async send(request: Request): Promise<void> {
    this.sent.push(request);
  }

  end(): void {
    this.finish();
  }

  cancel(): void {
    this.isCancelled = true;
    this.finish();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Response> {
    for (;;) {
      const next = this.#responses.shift();
      if (next !== undefined) {
        yield next;
      } else if (this.#ended !== undefined) {
        if (this.#ended.error !== undefined) throw this.#ended.error;
        return;
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}
