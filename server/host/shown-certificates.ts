import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { readCertificate, type Certificate } from "./certificate.ts";

/**
 * The other side's certificate and, if wished, the issuers that OpenSSL finds for it, without a root; none if it has shown none.
 * Throws if one cannot be read.
 */
export function linkedCertificates(socket: TLSSocket, withIssuers: boolean): readonly Certificate[] {
  const found: Certificate[] = [];
  let next = socket.getPeerCertificate(withIssuers) as Partial<DetailedPeerCertificate> | null | undefined;
  // A root is its own issuer.
  for (; next?.raw && (found.length === 0 || next.issuerCertificate !== next); next = next.issuerCertificate)
    found.push(readShown(new X509Certificate(next.raw)));
  return found;
}

/** All that the other side has shown, its own first. Each holds the next: a full collection of garbage frees only one of them. */
export function everyCertificate(socket: TLSSocket): readonly X509Certificate[] {
  const shown: X509Certificate[] = [];
  for (let next = socket.getPeerX509Certificate(); next; next = next.issuerCertificate) shown.push(next);
  return shown;
}

/** Whether some of these authorities have signed each other: Node would follow their issuers for ever. */
export function isCircular(trusted: readonly Certificate[]): boolean {
  let left = trusted.filter(({ x509 }) => !x509.checkIssued(x509));
  for (;;) {
    const all = left;
    left = all.filter((one) => all.some((other) => other !== one && mayBeIssuer(other, one)));
    if (left.length === all.length) return left.length > 0;
  }
}

function mayBeIssuer(issuer: Certificate, certificate: Certificate): boolean {
  return issuer.subject === certificate.issuer || certificate.x509.checkIssued(issuer.x509);
}

/** Throws in Go's words. */
export function readShown(x509: X509Certificate): Certificate {
  try {
    return readCertificate(x509);
  } catch (error) {
    throw new Error(`tls: failed to parse certificate: ${(error as Error).message}`, { cause: error });
  }
}
