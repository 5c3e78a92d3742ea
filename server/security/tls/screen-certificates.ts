import type { TLSSocket } from "node:tls";
import type { CertificateVerifier } from "./verifier.ts";
import type { Certificate } from "../x509/certificate.ts";
import { HandshakeScreen } from "./handshake-screen.ts";
import { HandshakeInterceptor, type InterceptorOptions } from "./handshake-interceptor.ts";
import { recordDecrypter } from "./record-decrypter.ts";
import { HandshakeTickets, type TicketKeys } from "./session-tickets.ts";
import { readPresentedChain } from "../x509/presented-chain.ts";

const verifiedChains = new WeakMap<TLSSocket, readonly Certificate[]>();

type RemoteSide = "client" | "server";

export interface ScreeningOptions extends Omit<InterceptorOptions, "screen"> {
  readonly remoteSide: RemoteSide;
  /** If undefined, certificates from any issuer are accepted. */
  readonly verifier: CertificateVerifier | undefined;
  /** Lets a client resume its session. Only the listening side has this. */
  readonly resumption?: Resumption;
}

export interface Resumption {
  readonly keys: TicketKeys;
  /** Returns the chain that a ticket names, verified again. Returns undefined to demand a full handshake. */
  readonly findChain: (isNamed: (chain: readonly Certificate[]) => boolean) => readonly Certificate[] | undefined;
}

/**
 * Verifies the remote side's certificates during the handshake of a connected socket. If they are rejected, the socket
 * fails with the reason.
 */
export function screenCertificates(
  socket: TLSSocket,
  { remoteSide, verifier, resumption, ...interceptorOptions }: ScreeningOptions,
): void {
  let secret: Buffer | undefined;
  const onKeylog = (line: Buffer): void => {
    const [label, , hex = ""] = line.toString("latin1").trim().split(" ");
    if (label === `${remoteSide.toUpperCase()}_HANDSHAKE_TRAFFIC_SECRET`) secret = Buffer.from(hex, "hex");
  };
  // A listener that stayed would keep the whole state of the handshake in memory.
  socket.on("keylog", onKeylog).once("secure", () => socket.off("keylog", onKeylog));
  const screen = new HandshakeScreen({
    createDecrypter: () => secret && recordDecrypter(socket.getCipher().standardName, secret),
    isResumedTls12: () => socket.isSessionReused() && socket.getProtocol() === "TLSv1.2",
    onCertificates: (chain) => {
      const presented = verifier?.recall(chain) ?? readPresentedChain(chain);
      const reason =
        presented.length === 0 ? `tls: ${remoteSide} didn't provide a certificate` : verifier?.verify(presented);
      if (reason !== undefined) throw new Error(reason);
      if (verifier) verifiedChains.set(socket, presented);
    },
  });
  const tickets = resumption && ticketsOf(socket, resumption);
  new HandshakeInterceptor(socket, {
    ...interceptorOptions,
    screen: (input, forward) =>
      tickets ? tickets.during(() => screen.feed(input, forward)) : screen.feed(input, forward),
  }).start();
}

function ticketsOf(socket: TLSSocket, { keys, findChain }: Resumption): HandshakeTickets {
  return new HandshakeTickets(keys, {
    chain: () => verifiedChains.get(socket) ?? [],
    mayResume: (isNamed) => {
      const chain = findChain(isNamed);
      if (chain) verifiedChains.set(socket, chain);
      return chain !== undefined;
    },
  });
}

/**
 * Returns the certificates that the verifier accepted, leaf first. Call it only once, after the handshake.
 *
 * OpenSSL has checked that the remote side holds the private key of its leaf certificate, or the secret of a session
 * with that leaf. The result is empty unless the verifier saw that same leaf. Neither a bug in the handshake parser nor
 * a false name in a ticket can therefore authenticate an attacker.
 */
export function provenCertificates(socket: TLSSocket, remoteSide: RemoteSide): readonly Certificate[] {
  const presented = verifiedChains.get(socket) ?? [];
  verifiedChains.delete(socket);
  // `getPeerCertificate` formats every field. The cheaper call removes the chain from the socket, and leaks it. A client's
  // lone leaf is not part of that chain.
  const leaf =
    remoteSide === "client" && presented.length === 1 ? socket.getPeerX509Certificate() : socket.getPeerCertificate();
  // Despite the types, the leaf is an empty object if there is no certificate, and null once the socket is closed.
  const handshakeLeaf = (leaf as { readonly raw?: Buffer } | null | undefined)?.raw;
  return handshakeLeaf && presented[0]?.x509.raw.equals(handshakeLeaf) === true ? presented : [];
}
