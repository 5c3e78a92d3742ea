import { createPrivateKey, X509Certificate } from "node:crypto";
import { pemCertificates } from "../../server/security/x509/pem-certificates.ts";
import { secretBytes } from "../types/secret-bytes.ts";

/**
 * The `data` of a Secret, with each value in base64. The keys are those of a `kubernetes.io/tls` Secret, plus `ca.crt`.
 */
export type SecretData = Readonly<Partial<Record<string, string>>>;

/**
 * The key in a CA Secret that records when the cluster started to use the CA. A user-provided CA may have been created
 * years earlier.
 */
export const ACTIVE_SINCE_KEY = "since";

/**
 * The key that holds an intermediate CA's original certificate and the rest of its chain. The Secret's `tls.crt` then
 * holds a self-signed copy.
 */
export const CHAIN_KEY = "chain.crt";

/**
 * The key in a provided CA's Secret with the CAs that it has replaced. A partner's certificates come from them for up to
 * a year. It is not `ca.crt`, in which cert-manager puts a root that the cluster must not trust.
 */
export const PREVIOUS_CAS_KEY = "previous-ca.crt";

/** Encodes strings as the base64 values of a Secret. */
export function secretData(values: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString("base64")]));
}

/**
 * Returns the time at which the cluster started to use the CA. For a CA that replaced another, this is when all Secrets
 * trusted it. If no time is recorded, the start of the certificate's validity is returned.
 */
export function caActiveSinceMs(caSecret: SecretData | undefined): number | undefined {
  const sinceMs = Date.parse(secretText(caSecret, ACTIVE_SINCE_KEY) ?? "");
  return Number.isNaN(sinceMs) ? secretCertificate(caSecret)?.validFromDate.getTime() : sinceMs;
}

/** Decodes one value of a Secret. Returns undefined if the key is missing. */
export function secretText(data: SecretData | undefined, key: string): string | undefined {
  return secretBytes(data, key)?.toString();
}

/** Caches of parsed data for the Secrets that the informers hold, because every reconcile needs it again. */
const certificateCache = new WeakMap<SecretData, X509Certificate | undefined>();
const keyMatchCache = new WeakMap<SecretData, X509Certificate>();
const trustedCACache = new WeakMap<SecretData, readonly X509Certificate[]>();

/** Returns the certificate in a Secret, or undefined if it has no readable one. */
export function secretCertificate(data: SecretData | undefined): X509Certificate | undefined {
  if (!data) return undefined;
  if (!certificateCache.has(data)) certificateCache.set(data, tryParseCertificate(secretText(data, "tls.crt") ?? ""));
  return certificateCache.get(data);
}

/** Returns the CAs in a Secret's `ca.crt`. Unreadable certificates are skipped. */
export function secretTrustedCAs(data: SecretData | undefined): readonly X509Certificate[] {
  const cached = data && trustedCACache.get(data);
  if (!data || cached) return cached ?? [];
  const parsed = parsePemCertificates(secretText(data, "ca.crt") ?? "");
  trustedCACache.set(data, parsed);
  return parsed;
}

/** Parses the certificates in a PEM string, skipping unreadable ones. */
export function parsePemCertificates(text: string): readonly X509Certificate[] {
  return pemCertificates(text).flatMap((pem) => tryParseCertificate(pem) ?? []);
}

/** Checks whether `issuer` signed the certificate. */
export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** Returns the reason why the Secret's private key does not belong to the certificate, or undefined if it does. */
export function validatePrivateKey(data: SecretData | undefined, certificate: X509Certificate): string | undefined {
  if (data && keyMatchCache.get(data) === certificate) return undefined;
  try {
    const isMatch = certificate.checkPrivateKey(createPrivateKey(secretText(data, "tls.key") ?? ""));
    if (data && isMatch) keyMatchCache.set(data, certificate);
    return isMatch ? undefined : "the private key does not match the certificate";
  } catch {
    return "the private key cannot be parsed";
  }
}

function tryParseCertificate(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}
