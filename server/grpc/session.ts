import type { Socket } from "node:net";
import type { ConnectionLimits } from "../http2/connection.ts";
import type { RequestEvents } from "../http2/request-events.ts";
import type { Streams } from "../http2/streams.ts";
import type { CallAccount } from "../memory/call-account.ts";
import type { SocketAccounts } from "./socket-accounts.ts";

/** What handlers do with the streams of a connection. */
export type AnswerStreams<Owner> = Pick<Streams<Owner>, "respond" | "send" | "end" | "consumed" | "reset" | "breakOff">;

/** An HTTP/2 connection as its handlers see it, in whichever thread its frames are. */
export interface Session<Owner> {
  readonly socket: Socket;
  readonly streams: AnswerStreams<Owner>;
  /** Bytes of answers that wait for the client. */
  readonly waitingBytes: number;
  /** Whether it gives borrowed buffers back once they are sent (`base/lent-buffer`). */
  readonly givesBack: boolean;
  /** The account of a request that takes so many bytes to begin with. */
  openCall(bytes: number): CallAccount;
  /** To be called after something has been given to `streams`: it leaves at the end of this turn. */
  flushSoon(): void;
  /** A second has passed. */
  tick(): void;
  /** Lets running requests end and takes no more. */
  drain(): void;
}

export interface SessionParts<Owner> {
  readonly socket: Socket;
  readonly limits: ConnectionLimits;
  readonly events: RequestEvents<Owner>;
  /** Runs a task as work of this client, whoever has set it off. */
  readonly guarded: (task: () => void) => void;
  readonly accounts: SocketAccounts;
}

/** A stand-in for a socket in another thread makes its own session. */
export type SessionSocket = Socket & { openSession?<Owner>(parts: SessionParts<Owner>): Session<Owner> };
