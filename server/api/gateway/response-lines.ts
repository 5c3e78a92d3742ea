import type { BoundMethod } from "../../lib/rpc/service.ts";
import type { Json } from "./json-bytes.ts";
import { responseToJson } from "./json-codec.ts";
import type { JsonJobContext } from "./json-thread.ts";

const [LINE_START, LINE_END] = ['{"result":', "}\n"];

/** The destination of the lines. */
interface LineSink {
  readonly send: (line: Json) => boolean;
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
    if (!(json instanceof Promise) && !this.#lastSend) return this.#sink.send(resultLine(json));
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

  async #sendAfter(previousSend: Promise<void> | undefined, json: Json | Promise<Json>): Promise<void> {
    const [text] = await Promise.all([json, previousSend]);
    this.#sink.send(resultLine(text));
  }
}

function resultLine(json: Json): Json {
  return typeof json === "string"
    ? LINE_START + json + LINE_END
    : Buffer.concat([Buffer.from(LINE_START), json, Buffer.from(LINE_END)]);
}
