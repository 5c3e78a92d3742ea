import type { BoundMethod } from "../rpc/service.ts";
import { answerJson } from "./json-codec.ts";
import type { JsonAsker } from "./json-thread.ts";

/** Whoever takes the lines. */
interface LineSink {
  readonly send: (line: string) => boolean;
  readonly drained: () => Promise<void>;
}

/** The answers of a stream as lines of JSON, in their order, though large ones are translated elsewhere meanwhile. */
export class AnswerLines {
  readonly #method: BoundMethod;
  readonly #sink: LineSink;
  readonly #asker: JsonAsker | undefined;
  /** Resolves when the last answer that had to wait is on its way; undefined: none waits. */
  #last: Promise<void> | undefined;

  constructor(method: BoundMethod, sink: LineSink, asker?: JsonAsker) {
    this.#asker = asker;
    this.#method = method;
    this.#sink = sink;
  }

  /** False: wait for `drained` before the next one. */
  send(message: unknown): boolean {
    const json = answerJson(this.#method, message, this.#asker);
    if (typeof json === "string" && !this.#last) return this.#sink.send(lineOf(json));
    const last = this.#sendAfter(this.#last, json);
    this.#last = last;
    // Whoever waits for the end hears of a failure.
    last.then(
      () => {
        if (this.#last === last) this.#last = undefined;
      },
      () => undefined,
    );
    return false;
  }

  async drained(): Promise<void> {
    await this.#last;
    await this.#sink.drained();
  }

  async #sendAfter(before: Promise<void> | undefined, json: string | Promise<string>): Promise<void> {
    const [text] = await Promise.all([json, before]);
    this.#sink.send(lineOf(text));
  }
}

function lineOf(json: string): string {
  return `{"result":${json}}\n`;
}
