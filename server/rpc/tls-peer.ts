import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

/** The client of a connection with TLS. */
export interface TlsPeer {
  /** Of the certificate that it has shown, which was verified; undefined: it has shown none. */
  readonly commonName: string | undefined;
}

export function isSecure(socket: Socket): boolean {
  return socket instanceof TLSSocket;
}

/** Reads the client's identity from its certificate, on every call. Returns undefined without TLS. */
export function tlsPeerOf(socket: Socket): TlsPeer | undefined {
  if (!(socket instanceof TLSSocket)) return undefined;
  // An empty object without a certificate, and null once the socket is closed, whatever the types say.
  const certificate = socket.getPeerCertificate() as { subject?: { CN?: string | readonly string[] } } | null;
  if (!certificate?.subject) return { commonName: undefined };
  const { CN } = certificate.subject;
  // Of several names the last one counts, as in Go.
  return { commonName: (typeof CN === "string" ? CN : CN?.at(-1)) ?? "" };
}
