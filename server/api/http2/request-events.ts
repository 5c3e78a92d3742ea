import type { RequestHeaders } from "./request-headers.ts";
import type { Stream } from "./stream.ts";

/** The callbacks through which a connection reports its requests, synchronously and in order. */
export interface RequestEvents<Owner> {
  /** Called for a new request. `isEnd` is true if it has no body. */
  onRequest(stream: Stream<Owner>, headers: RequestHeaders, isEnd: boolean): void;
  /** Called with a part of the body. The last part may be empty. The bytes remain valid after the call. */
  onData(stream: Stream<Owner>, bytes: Uint8Array, isEnd: boolean): void;
  /** Called when the stream is reset or the connection is closed. Nothing more can be sent. */
  onReset(stream: Stream<Owner>): void;
  /** Called when no response data remains queued. */
  onSent(stream: Stream<Owner>): void;
}
