import { createPrivateKey, X509Certificate } from "node:crypto";
import { pemCertificates } from "../../server/host/x509/pem-certificates.ts";
import { secretBytes } from "../types/secret-bytes.ts";

/** `data` of a Secret: each value in base64. The keys are those of Secrets of the type `kubernetes.io/tls`, and `ca.crt`. */
export type SecretData = Readonly<Partial<Record<string, string>>>;

/** Beside an authority: since when it is the cluster's. One that a user has brought may be years older. */
export const ACTIVE_SINCE_KEY = "since";

/** Beside the self-signed twin of an intermediate authority: its real certificate, and those above it. */
export const CHAIN_KEY = "chain.crt";

/** Texts as a Secret has them. */
export function secretData(values: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString("base64")]));
}

/** Since when that authority is the cluster's; for a successor, since when all Secrets trust it. */
export function caActiveSinceMs(caSecret: SecretData | undefined): number | undefined {
  const sinceMs = Date.parse(secretText(caSecret, ACTIVE_SINCE_KEY) ?? "");
  return Number.isNaN(sinceMs) ? secretCertificate(caSecret)?.validFromDate.getTime() : sinceMs;
}

/** Text of a value; undefined if the Secret has none. */
export function secretText(data: SecretData | undefined, key: string): string | undefined {
  return secretBytes(data, key)?.toString();
}

/** What was read of Secrets that the caches hold: each look at a cluster asks for it again. */
const certificateCache = new WeakMap<SecretData, X509Certificate | undefined>();
const keyMatchCache = new WeakMap<SecretData, X509Certificate>();
const trustedCACache = new WeakMap<SecretData, readonly X509Certificate[]>();

/** The certificate in a Secret, if there is one that can be read. */
export function secretCertificate(data: SecretData | undefined): X509Certificate | undefined {
  if (!data) return undefined;
  if (!certificateCache.has(data)) certificateCache.set(data, tryParseCertificate(secretText(data, "tls.crt") ?? ""));
  return certificateCache.get(data);
}

/** The authorities that whoever uses the Secret trusts; what cannot be read is passed over. */
export function secretTrustedCAs(data: SecretData | undefined): readonly X509Certificate[] {
  const cached = data && trustedCACache.get(data);
  if (!data || cached) return cached ?? [];
  const parsed = parsePemCertificates(secretText(data, "ca.crt") ?? "");
  trustedCACache.set(data, parsed);
  return parsed;
}

/** The readable certificates in a text. */
export function parsePemCertificates(text: string): readonly X509Certificate[] {
  return pemCertificates(text).flatMap((pem) => tryParseCertificate(pem) ?? []);
}

/** Whether that authority has signed it. */
export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** Why the Secret's key is not that certificate's; undefined: it is. */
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
