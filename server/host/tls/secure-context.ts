import { X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";

/**
 * Creates the OpenSSL context for a certificate, its key and the trusted CAs. OpenSSL uses the CAs to complete our own
 * chain. If the CAs cross-sign each other, they are left out: OpenSSL would follow the cycle a hundred times, and no
 * member accepts such a chain.
 */
export function secureContextOf(material: SecureContextOptions & { readonly ca?: string[] }): SecureContext {
  const authorities = material.ca?.map((pem) => new X509Certificate(pem)) ?? [];
  return createSecureContext({ ...material, honorCipherOrder: true, ...(isCircular(authorities) && { ca: [] }) });
}

function isCircular(authorities: readonly X509Certificate[]): boolean {
  let left = authorities.filter((one) => !one.checkIssued(one));
  for (;;) {
    const all = left;
    left = all.filter((one) => all.some((other) => one.checkIssued(other)));
    if (left.length === all.length) return left.length > 0;
  }
}
