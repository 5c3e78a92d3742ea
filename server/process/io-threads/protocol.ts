// What the main thread and an I/O thread tell each other about a connection, besides its bytes.

import type { Socket } from "node:net";
import type { Protocol } from "../../api/grpc/listener/connection-setup.ts";
import type { TicketKeys } from "../../security/tls/session-tickets.ts";
import type { TlsFiles } from "../../security/tls/tls-files.ts";
import type { TlsMaterial } from "../../security/tls/tls-material.ts";
import type { LogFields } from "../../lib/ports/logger.ts";
import type { TlsPeer } from "../../lib/rpc/relayed-socket.ts";
import type { ChannelEnd } from "./channel.ts";

export const Signal = {
  /** The sender has no more data. */
  END: 1,
  /** The connection is closed. */
  CLOSE: 2,
  /** The main thread has processed input of this cost, or the I/O thread has written this many bytes. */
  CREDIT: 3,
  /** The I/O thread has written all output, and has ended its side of the socket. */
  FINISHED: 4,
  /** The kernel has accepted this many more bytes. */
  SENT: 5,
  /** The handshake uses this many more bytes of memory. */
  CHARGE: 6,
  /** The output that waits for the client now uses this many bytes of the I/O thread's memory. */
  BACKLOG: 7,
} as const;

/** An I/O thread stops reading a socket while the main thread has not processed input of this cost. */
export const INPUT_WINDOW = 256 * 1024;
/**
 * The main thread returns credit in steps of this size. A new connection has only one step until it gets its first, so
 * that hundreds of uploads that must wait take little memory.
 */
export const INPUT_CREDIT_STEP = INPUT_WINDOW / 4;
/** A write completes once no more than this many bytes remain in the I/O thread. It equals a socket's own buffer. */
export const OUTPUT_WINDOW_BYTES = 64 * 1024;

/** A longer write crosses to the I/O thread in pieces of this size, so that the thread never has a copy of all of it. */
export const MAX_PIECE_BYTES = 2 * 1024 * 1024;

/** Returns the part of the input window that a chunk uses. The minimum limits a connection that sends single bytes. */
export function inputCost({ length }: Uint8Array): number {
  return Math.max(length, 1024);
}

/** Whether a listener accepts TLS, plaintext or both. */
export type Security = "tls" | "plain" | "both";

export type ToThread =
  | { readonly type: "accept"; readonly connection: number; readonly socket: Socket; readonly security: Security }
  | { readonly type: "material"; readonly material: TlsMaterial };

export type ToMain =
  | {
      readonly type: "ready";
      readonly connection: number;
      readonly protocol: Protocol;
      readonly peer: TlsPeer | undefined;
    }
  | { readonly type: "rejected"; readonly reason: string; readonly remote: string }
  | { readonly type: "bug"; readonly fields: LogFields };

/** The data with which an I/O thread starts. */
export interface ThreadData {
  readonly channel: ChannelEnd;
  readonly tls:
    { readonly files: TlsFiles; readonly material: TlsMaterial; readonly ticketKeys: TicketKeys } | undefined;
}
