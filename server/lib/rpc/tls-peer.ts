import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { isRelayed, type TlsPeer } from "./relayed-socket.ts";

export function isSecure(socket: Socket): boolean {
  return isRelayed(socket) ? socket.tlsPeer !== undefined : socket instanceof TLSSocket;
}

/** Reads the client's identity from its certificate. The result is not cached. Returns undefined without TLS. */
export function tlsPeerOf(socket: Socket): TlsPeer | undefined {
  if (isRelayed(socket)) return socket.tlsPeer;
  if (!(socket instanceof TLSSocket)) return undefined;
  // Contrary to its declared type, this returns null once the socket is closed. Without a certificate it returns an
  // empty object.
  const certificate = socket.getPeerCertificate() as { subject?: { CN?: string | readonly string[] } } | null;
  if (!certificate?.subject) return { commonName: undefined };
  const { CN } = certificate.subject;
  // If there are several common names, the last one is used, as in Go.
  return { commonName: (typeof CN === "string" ? CN : CN?.at(-1)) ?? "" };
}
