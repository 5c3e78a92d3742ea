import type { HeaderField } from "./header-field.ts";

/** One request and its answer. `Owner` is whoever handles it. */
export class Stream<Owner> {
  readonly id: number;
  /** For the handler alone. */
  owner: Owner | undefined;
  /** The client has sent all that it will. */
  isRequestEnded = false;
  /** All of the answer has been handed over, though some of it may wait. */
  isResponseEnded = false;
  /** Bytes that the client takes before it has to be asked; negative after it has taken back what it had offered. */
  sendWindow: number;
  /** Bytes that the client may still send. */
  receiveWindow: number;
  /** Bytes that have been used up here and that the client has not been told of yet. */
  unacknowledgedBytes = 0;

  /** What waits for the client's windows or its turn; only `DataSender` touches it. */
  waitingParts: Uint8Array[] | undefined;
  waitingBytes = 0;
  /** Bytes of the first part that have been sent. */
  firstPartOffset = 0;
  /** What ends the answer after that; undefined: nothing yet. */
  trailers: readonly HeaderField[] | undefined;

  constructor(id: number, sendWindow: number, receiveWindow: number) {
    this.id = id;
    this.sendWindow = sendWindow;
    this.receiveWindow = receiveWindow;
  }
}
