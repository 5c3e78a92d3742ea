import { X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";

/**
 * Creates the OpenSSL context for a certificate, its key and the trusted CAs. OpenSSL uses the CAs to complete the
 * chain that this process presents. If the CAs cross-sign each other, they are left out, because OpenSSL would follow
 * the cycle a hundred times and no member accepts such a chain.
 */
export function buildSecureContext(material: SecureContextOptions & { readonly ca?: string[] }): SecureContext {
  const caCertificates = material.ca?.map((pem) => new X509Certificate(pem)) ?? [];
  return createSecureContext({
    ...material,
    honorCipherOrder: true,
    ...(hasSigningCycle(caCertificates) && { ca: [] }),
  });
}

function hasSigningCycle(caCertificates: readonly X509Certificate[]): boolean {
  let remaining = caCertificates.filter((certificate) => !certificate.checkIssued(certificate));
  for (;;) {
    const previous = remaining;
    remaining = previous.filter((certificate) => previous.some((issuer) => certificate.checkIssued(issuer)));
    if (remaining.length === previous.length) return remaining.length > 0;
  }
}
