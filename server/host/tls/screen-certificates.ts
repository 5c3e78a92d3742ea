import type { TLSSocket } from "node:tls";
import type { CertificateVerifier } from "../x509/verifier.ts";
import type { Certificate } from "../x509/certificate.ts";
import { HandshakeScreen } from "./handshake-screen.ts";
import { HeldHandshake, type HandshakeHold } from "./held-handshake.ts";
import { recordDecrypter } from "./record-decrypter.ts";
import { readPresentedChain } from "../x509/presented-chain.ts";

const judged = new WeakMap<TLSSocket, readonly Certificate[]>();

export interface Screening extends Omit<HandshakeHold, "screen"> {
  readonly otherSide: "client" | "server";
  /** Undefined: anybody may vouch. */
  readonly judge: CertificateVerifier | undefined;
}

/**
 * Verifies the remote side's certificates during the handshake of a connected socket. If they are rejected, the socket
 * fails with the reason.
 */
export function screenCertificates(socket: TLSSocket, { otherSide, judge, ...hold }: Screening): void {
  let secret: Buffer | undefined;
  socket.on("keylog", (line: Buffer) => {
    const [label, , hex = ""] = line.toString("latin1").trim().split(" ");
    if (label === `${otherSide.toUpperCase()}_HANDSHAKE_TRAFFIC_SECRET`) secret = Buffer.from(hex, "hex");
  });
  const screen = new HandshakeScreen({
    opener: () => secret && recordDecrypter(socket.getCipher().standardName, secret),
    onCertificates: (chain) => {
      const shown = readPresentedChain(chain);
      const refusal = shown.length === 0 ? `tls: ${otherSide} didn't provide a certificate` : judge?.refusalOf(shown);
      if (refusal !== undefined) throw new Error(refusal);
      if (judge) judged.set(socket, shown);
    },
  });
  new HeldHandshake(socket, { ...hold, screen: (input, pass) => screen.take(input, pass) }).start();
}

/**
 * After the handshake, and once: the certificates that the judge has let pass, the other side's own first. None unless that is
 * the very one whose key OpenSSL has seen proof of. So a mistake in reading the handshake lets nobody in.
 */
export function provenCertificates(socket: TLSSocket): readonly Certificate[] {
  const shown = judged.get(socket) ?? [];
  judged.delete(socket);
  // An empty object without a certificate, and null once the socket is closed, whatever the types say.
  const proven = (socket.getPeerCertificate() as { readonly raw?: Buffer } | null)?.raw;
  return proven && shown[0]?.x509.raw.equals(proven) === true ? shown : [];
}
