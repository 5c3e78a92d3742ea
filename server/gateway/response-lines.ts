import type { BoundMethod } from "../rpc/service.ts";
import { responseToJson } from "./json-codec.ts";
import type { JsonJobContext } from "./json-thread.ts";

/** Whoever takes the lines. */
interface LineSink {
  readonly send: (line: string) => boolean;
  readonly drained: () => Promise<void>;
}

/** The answers of a stream as lines of JSON, in their order, though large ones are translated elsewhere meanwhile. */
export class ResponseLines {
  readonly #method: BoundMethod;
  readonly #sink: LineSink;
  readonly #context: JsonJobContext | undefined;
  /** Resolves when the last answer that had to wait is on its way; undefined: none waits. */
  #lastSend: Promise<void> | undefined;

  constructor(method: BoundMethod, sink: LineSink, context?: JsonJobContext) {
    this.#context = context;
    this.#method = method;
    this.#sink = sink;
  }

  /** False: wait for `drained` before the next one. */
  send(message: unknown): boolean {
    const json = responseToJson(this.#method, message, this.#context);
    if (typeof json === "string" && !this.#lastSend) return this.#sink.send(resultLine(json));
    const lastSend = this.#sendAfter(this.#lastSend, json);
    this.#lastSend = lastSend;
    // Whoever waits for the end hears of a failure.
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

  async #sendAfter(before: Promise<void> | undefined, json: string | Promise<string>): Promise<void> {
    const [text] = await Promise.all([json, before]);
    this.#sink.send(resultLine(text));
  }
}

function resultLine(json: string): string {
  return `{"result":${json}}\n`;
}
