import type { BoundMethod } from "../rpc/service.ts";
import { responseToJson } from "./json-codec.ts";
import type { JsonJobContext } from "./json-thread.ts";

/** The destination of the lines. */
interface LineSink {
  readonly send: (line: string) => boolean;
  readonly drained: () => Promise<void>;
}

/**
 * Sends a stream's responses as lines of JSON. It preserves their order, even though large ones are converted in a
 * worker thread.
 */
export class ResponseLines {
  readonly #method: BoundMethod;
  readonly #sink: LineSink;
  readonly #context: JsonJobContext | undefined;
  /** Resolves when the last delayed response has been sent. Undefined if none is pending. */
  #lastSend: Promise<void> | undefined;

  constructor(method: BoundMethod, sink: LineSink, context?: JsonJobContext) {
    this.#context = context;
    this.#method = method;
    this.#sink = sink;
  }

  /** Sends a response. Returns false if the caller should wait for `drained` before sending the next one. */
  send(message: unknown): boolean {
    const json = responseToJson(this.#method, message, this.#context);
    if (typeof json === "string" && !this.#lastSend) return this.#sink.send(resultLine(json));
    const lastSend = this.#sendAfter(this.#lastSend, json);
    this.#lastSend = lastSend;
    // A failure is ignored here, because `drained` reports it.
    lastSend.then(
      () => {
        if (this.#lastSend === lastSend) this.#lastSend = undefined;
      },
      () => undefined,
    );
    return false;
  }

  async drained(): Promise<void> {
    await this.#lastSend;
    await this.#sink.drained();
  }

  async #sendAfter(previousSend: Promise<void> | undefined, json: string | Promise<string>): Promise<void> {
    const [text] = await Promise.all([json, previousSend]);
    this.#sink.send(resultLine(text));
  }
}

function resultLine(json: string): string {
  return `{"result":${json}}\n`;
}
