import type { Stream } from "../http2/stream.ts";
import type { Http2Session } from "./http2-session.ts";

/** Whoever answers one request. */
export interface RequestHandler {
  /** A part of the body has come; `isEnd`: there is no more. */
  onData(bytes: Uint8Array, isEnd: boolean): void;
  /** The client is gone, or does not want the answer any more. */
  onReset(): void;
  /** Nothing of the answer waits for the client any more. */
  onSent(): void;
}

/** The stream of a request that has a handler. */
export type HandledStream = Stream<RequestHandler>;
/** A connection whose requests have handlers. */
export type HandledSession = Http2Session<RequestHandler>;
