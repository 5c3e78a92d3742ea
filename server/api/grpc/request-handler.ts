import type { Stream } from "../http2/stream.ts";
import type { Http2Session } from "./http2-session.ts";

/** The handler of one HTTP/2 request. */
export interface RequestHandler {
  /** Called with a part of the body. `isEnd` is true for the last part. */
  onData(bytes: Uint8Array, isEnd: boolean): void;
  /** Called when the client has disconnected or canceled the request. */
  onReset(): void;
  /** Called when no response data remains queued. */
  onSent(): void;
}

/** The stream of a request that has a handler. */
export type HandledStream = Stream<RequestHandler>;
/** A connection whose requests have handlers. */
export type HandledSession = Http2Session<RequestHandler>;
