import type { Socket } from "node:net";

/** The client of a TLS connection. */
export interface TlsPeer {
  /** The common name in the client's verified certificate, or undefined if the client presented none. */
  readonly commonName: string | undefined;
}

/** A socket that stands in for one on an I/O thread, and has that thread's reports. */
export interface RelayedSocket extends Socket {
  /** The client's identity. It is undefined until the handshake is complete, and without TLS. */
  readonly tlsPeer: TlsPeer | undefined;
  /** The bytes that the kernel has accepted for sending. */
  readonly sentBytes: number;
  /** The input that the socket itself has charged to its account, because its reader wanted none. */
  readonly heldBytes: number;
}

export function isRelayed(socket: Socket): socket is RelayedSocket {
  return "tlsPeer" in socket;
}
