import type { Socket } from "node:net";
import { ANSWER_HEADERS, OK_TRAILERS } from "../grpc/call-status.ts";
import type { ConnectionLimits } from "../http2/connection.ts";
import type { ErrorCode } from "../http2/error-code.ts";
import type { HeaderField } from "../http2/header-field.ts";
import type { TlsPeer } from "../rpc/tls-peer.ts";

/** Bytes of a stream that go to the connection's thread before that has sent them: they are copied on the way. */
export const WINDOW_BYTES = 256 * 1024;

/** Both threads know these, so that their place here is all that has to be said. */
export const FREQUENT_FIELDS = [ANSWER_HEADERS, OK_TRAILERS];

/** What a port takes. */
export type Security = "plain" | "tls" | "both";

/** What the member's thread tells a connection's: each with a value, and the id of a stream if it is about one. */
export interface Orders {
  adopt(connection: { readonly socket: Socket; readonly security: Security }): void;
  destroy(): void;
  /** HTTP/1.1 is passed on as bytes: `read` asks for one `received`, and `write` and `finish` for one `written`. */
  read(): void;
  write(bytes: Uint8Array): void;
  finish(): void;
  /** Begins HTTP/2; what follows is `grpc/session`. */
  serve(limits: ConnectionLimits): void;
  respond(fields: readonly HeaderField[] | number, id: number): void;
  send(bytes: Uint8Array, id: number): void;
  end(fields: readonly HeaderField[] | number, id: number): void;
  consumed(bytes: number, id: number): void;
  reset(code: ErrorCode, id: number): void;
  tick(): void;
  drain(): void;
  /** All before the last `mark` has been dealt with. */
  goOn(): void;
}

/** Headers that the member's thread does not know yet. */
export interface NewHeaders {
  /** The very objects: HPACK repeats a field for one byte, and a message copies an object once. */
  readonly fields: readonly HeaderField[];
  readonly isTruncated: boolean;
  /** The number by which later requests name them; undefined: they are not kept. */
  readonly slot: number | undefined;
}

/** What a connection's thread knows of its socket, in bytes. */
export interface Counters {
  readonly received: number;
  readonly sent: number;
  readonly unsent: number;
  readonly unparsed: number;
}

/** What a connection's thread tells the member's. */
export interface Reports {
  opened(client: { readonly protocol: "http1" | "http2"; readonly tlsPeer: TlsPeer | undefined }): void;
  closed(): void;
  counted(counters: Counters): void;
  received(bytes: Uint8Array): void;
  /** The client of HTTP/1.1 sends no more. Whether that is a hang-up depends on its requests. */
  ended(): void;
  written(): void;
  request(headers: NewHeaders | number, id: number): void;
  data(bytes: Uint8Array, id: number): void;
  lastData(bytes: Uint8Array, id: number): void;
  givenUp(nothing: undefined, id: number): void;
  /** So many more bytes of an answer wait no longer. */
  sent(bytes: number, id: number): void;
  mark(): void;
}
