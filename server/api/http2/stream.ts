import type { Fifo } from "../../lib/base/fifo.ts";
import type { HeaderField } from "./header-field.ts";

/** One request and its response. `Owner` is the type of its handler. */
export class Stream<Owner> {
  readonly id: number;
  /** The request's handler. The HTTP/2 layer does not use this field. */
  owner: Owner | undefined;
  /** Whether the stream's data may overtake other input that waits. `Streams.markUrgent` sets this. */
  isUrgent = false;
  /** Whether the client has finished sending the request. */
  isRequestEnded = false;
  /** Whether the handler has finished the response. Some of it may still be queued. */
  isResponseEnded = false;
  /**
   * The number of bytes that the server may send before it needs a WINDOW_UPDATE from the client. It is negative if the
   * client has shrunk the window below the amount that was already sent.
   */
  sendWindow: number;
  /** Bytes that the client may still send. */
  receiveWindow: number;
  /** Request bytes that have been consumed but not yet acknowledged to the client in a WINDOW_UPDATE. */
  unacknowledgedBytes = 0;

  /** Data that is waiting for flow control or for other streams. Only `DataSender` accesses it. */
  queuedParts: Fifo<Uint8Array> | undefined;
  queuedBytes = 0;
  /** The estimated memory that the queued parts use. A part counts in full until its last byte is sent. */
  queueMemoryBytes = 0;
  /** The number of bytes of the first queued part that have already been sent. */
  firstPartOffset = 0;
  sentBytes = 0;
  /** The trailers to send after the queued data, or undefined if none are pending. */
  trailers: readonly HeaderField[] | undefined;

  /** The bytes sent so far, if the stream's own window holds further ones back. */
  get blockedAt(): number | undefined {
    return this.sendWindow > 0 || this.queuedBytes === 0 ? undefined : this.sentBytes;
  }

  constructor(id: number, sendWindow: number, receiveWindow: number) {
    this.id = id;
    this.sendWindow = sendWindow;
    this.receiveWindow = receiveWindow;
  }
}
