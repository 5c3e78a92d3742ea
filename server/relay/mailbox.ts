import type { MessagePort, Transferable } from "node:worker_threads";
import { must } from "../base/assert.ts";
import { keptPart } from "../base/slab.ts";

type Handlers<H> = { readonly [Name in keyof H]: (value: never, id: number) => void };

/** A mailbox's `tell`, for one connection. */
export type Tell<There extends Handlers<There>> = <Name extends keyof There & string>(
  name: Name,
  value?: Parameters<There[Name]>[0],
  id?: number,
) => void;

/** Whoever takes what is said of a connection. */
export interface Recipient<H> {
  readonly handlers: H;
  /** Runs what one message brings for it as the work of its client. */
  readonly guarded: (task: () => void) => void;
}

/**
 * What a turn of the event loop has brought. The buffer begins with `count` numbers: for each connection its id, how many records it has,
 * and those. A record is the number of a name, a stream, and two for the value: where its bytes begin and end in the buffer, or a
 * `Kind` and the number itself or its place among the objects.
 */
type Message = readonly [buffer: ArrayBuffer, count: number, objects: readonly unknown[], newNames: readonly string[]];

const RECORD_NUMBERS = 4;
const Kind = { number: -1, object: -2 } as const;

/**
 * One end of the way between two threads, for all their connections. A turn sends one message, nearly all of it in one buffer: an
 * object for each record, as `threads/link` has it, would cost more than the call that it is about.
 */
export class Mailbox<Here extends Handlers<Here>, There extends Handlers<There>> {
  readonly #port: MessagePort;
  /** Name, stream and value in turn, by connection. */
  readonly #records = new Map<number, unknown[]>();
  readonly #toldNames: string[] = [];
  readonly #heardNames: string[] = [];
  #handedOver: Transferable[] = [];
  #recordCount = 0;
  #bytes = 0;

  constructor(port: MessagePort, recipientOf: (connection: number) => Recipient<Here> | undefined) {
    this.#port = port;
    port.on("message", ([buffer, count, objects, newNames]: Message) => {
      for (const name of newNames) this.#heardNames.push(name);
      const [numbers, bytes] = [new Float64Array(buffer, 0, count), new Uint8Array(buffer)];
      for (let at = 0; at < count;) {
        const recipient = recipientOf(must(numbers[at]));
        const records = numbers.subarray(at + 2, (at += 2 + RECORD_NUMBERS * must(numbers[at + 1])));
        recipient?.guarded(() => this.#deliver(records, bytes, objects, recipient.handlers));
      }
    });
  }

  /** Numbers are integers of 31 bits; bytes may not be changed afterwards. */
  tell(connection: number, name: keyof There & string, value: unknown, id = 0): void {
    if (this.#recordCount++ === 0) setImmediate(this.#post);
    let records = this.#records.get(connection);
    if (!records) this.#records.set(connection, (records = []));
    records.push(name, id, value);
    if (value instanceof Uint8Array) this.#bytes += value.length;
  }

  /** Something that is told in this turn changes threads. */
  handOver(object: object): void {
    this.#handedOver.push(object as Transferable);
  }

  readonly #post = (): void => {
    const count = 2 * this.#records.size + RECORD_NUMBERS * this.#recordCount;
    let offset = count * Float64Array.BYTES_PER_ELEMENT;
    const bytes = new Uint8Array(offset + this.#bytes);
    const numbers = new Float64Array(bytes.buffer, 0, count);
    const objects: unknown[] = [];
    const knownNames = this.#toldNames.length;
    let at = 0;
    for (const [connection, records] of this.#records) {
      numbers[at++] = connection;
      numbers[at++] = records.length / 3;
      for (let i = 0; i < records.length; i += 3) {
        numbers[at++] = this.#numberOf(records[i] as string);
        numbers[at++] = records[i + 1] as number;
        const value = records[i + 2];
        if (value instanceof Uint8Array) {
          bytes.set(value, offset);
          numbers[at++] = offset;
          numbers[at++] = offset += value.length;
        } else {
          numbers[at++] = typeof value === "number" ? Kind.number : Kind.object;
          numbers[at++] = typeof value === "number" ? value : objects.push(value) - 1;
        }
      }
    }
    const message: Message = [bytes.buffer, count, objects, this.#toldNames.slice(knownNames)];
    const handedOver = [...this.#handedOver, bytes.buffer];
    this.#records.clear();
    this.#handedOver = [];
    this.#recordCount = this.#bytes = 0;
    this.#port.postMessage(message, handedOver);
  };

  #numberOf(name: string): number {
    const known = this.#toldNames.indexOf(name);
    return known < 0 ? this.#toldNames.push(name) - 1 : known;
  }

  #deliver(records: Float64Array, bytes: Uint8Array, objects: readonly unknown[], handlers: Here): void {
    for (let at = 0; at < records.length; at += RECORD_NUMBERS) {
      const [first, second] = [records[at + 2] as number, records[at + 3] as number];
      const value = first >= 0 ? keptPart(bytes, first, second) : first === Kind.number ? second | 0 : objects[second];
      const name = this.#heardNames[records[at] as number] as keyof Here;
      handlers[name](value as never, (records[at + 1] as number) | 0);
    }
  }
}
