import { X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";

/**
 * OpenSSL completes our own chain from the authorities. If some have signed each other it gets none: it would go round a hundred
 * times, and no member takes such a chain.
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
