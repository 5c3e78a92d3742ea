import { X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";

/**
 * Creates the OpenSSL context for a certificate, its key and the trusted CAs. The CAs complete the chain that this
 * process presents. If they cross-sign each other, they are left out, because OpenSSL would follow the cycle a hundred
 * times and no member accepts such a chain.
 */
export function buildSecureContext(material: SecureContextOptions & { readonly ca?: string[] }): SecureContext {
  const caCertificates = material.ca?.map((pem) => new X509Certificate(pem)) ?? [];
  const options = { ...material, honorCipherOrder: true };
  if (hasSigningCycle(caCertificates)) return createSecureContext({ ...options, ca: [] });
  try {
    return createSecureContext({ ...options, ...completeChain(material.cert, caCertificates) });
  } catch {
    // OpenSSL has refused an issuer as too weak. Each handshake will report that.
    return createSecureContext(options);
  }
}

/**
 * Appends the issuers to a lone certificate. OpenSSL would otherwise find them in every handshake, and verify their
 * signatures. If a certificate has several possible issuers, the choice depends on the time, and is left to OpenSSL.
 */
function completeChain(
  cert: SecureContextOptions["cert"],
  caCertificates: readonly X509Certificate[],
): Pick<SecureContextOptions, "cert"> {
  if (typeof cert !== "string" || cert.match(/BEGIN [\w ]{0,8}CERTIFICATE/g)?.length !== 1) return {};
  let last = new X509Certificate(cert);
  const chain = [last];
  while (!last.checkIssued(last)) {
    const child = last;
    const [issuer, ...others] = caCertificates.filter((candidate) => child.checkIssued(candidate));
    if (others.length > 0) return {};
    if (!issuer) break;
    chain.push((last = issuer));
  }
  return { cert: chain.map((certificate) => certificate.toString()).join("") };
}

function hasSigningCycle(caCertificates: readonly X509Certificate[]): boolean {
  let remaining = caCertificates.filter((certificate) => !certificate.checkIssued(certificate));
  for (;;) {
    const previous = remaining;
    remaining = previous.filter((certificate) => previous.some((issuer) => certificate.checkIssued(issuer)));
    if (remaining.length === previous.length) return remaining.length > 0;
  }
}
