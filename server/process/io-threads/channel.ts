import { MessageChannel, receiveMessageOnPort, type MessagePort, type Transferable } from "node:worker_threads";
import { must } from "../../lib/base/assert.ts";
import { Fifo } from "../../lib/base/fifo.ts";
import { allocateRing, Ring, type RecordHeader } from "./ring.ts";

/** The size of each direction's ring. The output ring holds the largest write of one connection. */
const INPUT_RING_BYTES = 1024 * 1024;
const OUTPUT_RING_BYTES = 2 * 1024 * 1024;
/** Longer data is split, so that the reader can begin while the writer continues. */
const MAX_PAYLOAD_BYTES = 256 * 1024;
/** The records that a thread reads in one event-loop iteration. */
const MAX_RECORDS_PER_ITERATION = 2048;

/** The kinds of record that the channel uses itself. Signals are positive. */
const DATA = 0;
const MESSAGE = -1;

/** What a thread needs to open its end of a channel. The port must be transferred. */
export interface ChannelEnd {
  readonly incoming: SharedArrayBuffer;
  readonly outgoing: SharedArrayBuffer;
  readonly port: MessagePort;
}

export interface ChannelReceiver<Message> {
  /** Returns the buffer for the next call of `onData`. */
  readonly allocate: (length: number) => Uint8Array;
  readonly onData: (connection: number, bytes: Uint8Array) => void;
  readonly onSignal: (connection: number, signal: number, value: number) => void;
  readonly onMessage: (message: Message) => void;
}

/** A record that waits for space in the ring. */
interface Pending extends RecordHeader {
  readonly parts: readonly Uint8Array[];
  /** The position up to which `parts` has been copied. */
  partIndex: number;
  partOffset: number;
  onCopied: (() => void) | undefined;
}

/** Creates both ends of a channel. */
export function createChannel(): { readonly main: ChannelEnd; readonly thread: ChannelEnd } {
  const [input, output] = [allocateRing(INPUT_RING_BYTES), allocateRing(OUTPUT_RING_BYTES)];
  const { port1, port2 } = new MessageChannel();
  return {
    main: { incoming: input, outgoing: output, port: port1 },
    thread: { incoming: output, outgoing: input, port: port2 },
  };
}

/**
 * Carries data, numeric signals and objects between two threads, in one order. Sending never blocks: while the ring is
 * full, records wait on the sender's side.
 */
export class Channel<Outgoing, Incoming> {
  readonly #incoming: Ring;
  readonly #outgoing: Ring;
  readonly #port: MessagePort;
  readonly #receiver: ChannelReceiver<Incoming>;
  readonly #defer: (run: () => void) => void;
  readonly #pending = new Fifo<Pending>();
  #isWakeScheduled = false;
  #isWaitingForSpace = false;

  /** `defer` decides when the other thread is woken. All records until then share one wake-up. */
  constructor(end: ChannelEnd, receiver: ChannelReceiver<Incoming>, defer: (run: () => void) => void) {
    this.#incoming = new Ring(end.incoming);
    this.#outgoing = new Ring(end.outgoing);
    this.#port = end.port;
    this.#receiver = receiver;
    this.#defer = defer;
    this.#incoming.whenReadable(this.#read);
  }

  /**
   * Returns true if the parts have been copied. Otherwise they must stay unchanged until `onCopied` runs, and the
   * connection should send no more. No part may be empty.
   */
  sendData(connection: number, parts: readonly Uint8Array[], onCopied: () => void): boolean {
    return this.#send({ kind: DATA, connection, value: 0, parts, partIndex: 0, partOffset: 0, onCopied });
  }

  sendSignal(connection: number, kind: number, value = 0): void {
    this.#send({ kind, connection, value, parts: [], partIndex: 0, partOffset: 0, onCopied: undefined });
  }

  /** Sends an object through the port. A record in the ring tells the receiver when to take it from there. */
  sendMessage(message: Outgoing, transferred: Transferable[] = []): void {
    this.#port.postMessage(message, transferred);
    this.sendSignal(0, MESSAGE);
  }

  #send(record: Pending): boolean {
    if (this.#pending.length === 0 && this.#write(record)) return true;
    this.#pending.push(record);
    this.#waitForSpace();
    return false;
  }

  /** Writes as much of a record as fits, and returns whether that was all. */
  #write(record: Pending): boolean {
    const { kind, connection, value, parts } = record;
    do {
      const limit = Math.min(this.#outgoing.freeBytes, MAX_PAYLOAD_BYTES);
      if (limit <= 0) return false;
      this.#outgoing.commit(kind, connection, value, this.#fill(record, limit));
      if (!this.#isWakeScheduled) this.#defer(this.#wake);
      this.#isWakeScheduled = true;
    } while (record.partIndex < parts.length);
    return true;
  }

  #fill(record: Pending, limit: number): number {
    let length = 0;
    for (let part = record.parts[record.partIndex]; part && length < limit; part = record.parts[record.partIndex]) {
      const end = Math.min(part.length, record.partOffset + limit - length);
      const count = end - record.partOffset;
      this.#outgoing.fill(length, count === part.length ? part : part.subarray(record.partOffset, end));
      length += count;
      record.partOffset = end === part.length ? 0 : end;
      if (end === part.length) record.partIndex++;
    }
    return length;
  }

  readonly #wake = (): void => {
    this.#isWakeScheduled = false;
    this.#outgoing.wakeReader();
  };

  #waitForSpace(): void {
    if (!this.#isWaitingForSpace) this.#outgoing.whenFree(this.#writePending);
    this.#isWaitingForSpace = true;
  }

  readonly #writePending = (): void => {
    for (let record = this.#pending.peek(); record && this.#write(record); record = this.#pending.peek()) {
      this.#pending.take();
      record.onCopied?.();
    }
    this.#isWaitingForSpace = false;
    if (this.#pending.length > 0) this.#waitForSpace();
  };

  readonly #read = (): void => {
    this.#incoming.read(MAX_RECORDS_PER_ITERATION, this.#receiver.allocate, this.#onRecord);
    this.#incoming.whenReadable(this.#read);
  };

  readonly #onRecord = ({ kind, connection, value }: RecordHeader, payload: Uint8Array | undefined): void => {
    if (payload) this.#receiver.onData(connection, payload);
    else if (kind !== MESSAGE) this.#receiver.onSignal(connection, kind, value);
    else
      this.#receiver.onMessage(
        must(receiveMessageOnPort(this.#port), "a message precedes its record").message as Incoming,
      );
  };
}
