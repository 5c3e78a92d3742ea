import type { MessagePort, Transferable } from "node:worker_threads";
import { Slab } from "../base/slab.ts";

type Handlers<H> = { readonly [Name in keyof H]: (value: never, id: number) => void };

/** What one turn has brought for one connection. */
interface Letter {
  readonly connection: number;
  /** Name, value and stream in turn. Bytes are in the message's buffer, from `offset` on, and the value is -1 less their length. */
  readonly records: unknown[];
  offset: number;
}

interface Message {
  readonly letters: readonly Letter[];
  readonly bytes: Uint8Array;
}

/** Whoever takes what is said of a connection. */
export interface Recipient<H> {
  readonly handlers: H;
  /** Runs the delivery of a letter as the work of its client. */
  readonly guarded: (task: () => void) => void;
}

/**
 * One end of the way between two threads, for all their connections. A turn of the event loop sends one message of flat lists and one
 * buffer: an object and a buffer for each call, as `threads/link` has them, would cost more than the call.
 */
export class Mailbox<Here extends Handlers<Here>, There extends Handlers<There>> {
  readonly #port: MessagePort;
  readonly #slab = new Slab();
  readonly #letters = new Map<number, Letter>();
  #handedOver: Transferable[] = [];
  #bytes = 0;

  constructor(port: MessagePort, recipientOf: (connection: number) => Recipient<Here> | undefined) {
    this.#port = port;
    port.on("message", ({ letters, bytes }: Message) => {
      for (const letter of letters) {
        const recipient = recipientOf(letter.connection);
        recipient?.guarded(() => this.#deliver(letter, bytes, recipient.handlers));
      }
    });
  }

  /** No value may be a negative number, and bytes may not be changed afterwards. */
  tell<Name extends keyof There>(connection: number, name: Name, value?: Parameters<There[Name]>[0], id = 0): void {
    if (this.#letters.size === 0) setImmediate(this.#post);
    let letter = this.#letters.get(connection);
    if (!letter) this.#letters.set(connection, (letter = { connection, records: [], offset: 0 }));
    letter.records.push(name, value, id);
    const told: unknown = value;
    if (told instanceof Uint8Array) this.#bytes += told.length;
  }

  /** Something that is told in this turn changes threads. */
  handOver(object: object): void {
    this.#handedOver.push(object as Transferable);
  }

  readonly #post = (): void => {
    const letters = [...this.#letters.values()];
    const bytes = new Uint8Array(this.#bytes);
    const handedOver = [...this.#handedOver, bytes.buffer];
    this.#letters.clear();
    this.#handedOver = [];
    this.#bytes = 0;
    let offset = 0;
    for (const letter of letters) {
      letter.offset = offset;
      const { records } = letter;
      for (let at = 1; at < records.length; at += 3) {
        const value = records[at];
        if (!(value instanceof Uint8Array)) continue;
        bytes.set(value, offset);
        offset += value.length;
        records[at] = -1 - value.length;
      }
    }
    this.#port.postMessage({ letters, bytes } satisfies Message, handedOver);
  };

  #deliver({ records, offset }: Letter, bytes: Uint8Array, handlers: Here): void {
    for (let at = 0, from = offset; at < records.length; at += 3) {
      let value = records[at + 1];
      if (typeof value === "number" && value < 0) {
        // A copy: one byte that waits would keep everybody's in memory.
        const part = this.#slab.take(-1 - value);
        part.set(bytes.subarray(from, (from += part.length)));
        value = part;
      }
      handlers[records[at] as keyof Here](value as never, records[at + 2] as number);
    }
  }
}

/** A mailbox's `tell`, for one connection. */
export type Tell<There extends Handlers<There>> = <Name extends keyof There>(
  name: Name,
  value?: Parameters<There[Name]>[0],
  id?: number,
) => void;
