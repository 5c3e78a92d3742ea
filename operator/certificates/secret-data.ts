import { createPrivateKey, X509Certificate } from "node:crypto";
import { pemCertificates } from "../../server/host/x509/pem-certificates.ts";
import { secretBytes } from "../types/secret-bytes.ts";

/** `data` of a Secret: each value in base64. The keys are those of Secrets of the type `kubernetes.io/tls`, and `ca.crt`. */
export type SecretData = Readonly<Partial<Record<string, string>>>;

/** Beside an authority: since when it is the cluster's. One that a user has brought may be years older. */
export const IN_OFFICE_SINCE = "since";

/** Beside the self-signed twin of an intermediate authority: its real certificate, and those above it. */
export const CHAIN = "chain.crt";

/** Texts as a Secret has them. */
export function secretData(texts: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(texts).map(([key, value]) => [key, Buffer.from(value).toString("base64")]));
}

/** Since when that authority is the cluster's; for a successor, since when all Secrets trust it. */
export function inOfficeSinceMs(authority: SecretData | undefined): number | undefined {
  const sinceMs = Date.parse(secretText(authority, IN_OFFICE_SINCE) ?? "");
  return Number.isNaN(sinceMs) ? certificateIn(authority)?.validFromDate.getTime() : sinceMs;
}

/** Text of a value; undefined if the Secret has none. */
export function secretText(data: SecretData | undefined, key: string): string | undefined {
  return secretBytes(data, key)?.toString();
}

/** What was read of Secrets that the caches hold: each look at a cluster asks for it again. */
const certificates = new WeakMap<SecretData, X509Certificate | undefined>();
const keyOwners = new WeakMap<SecretData, X509Certificate>();
const authorities = new WeakMap<SecretData, readonly X509Certificate[]>();

/** The certificate in a Secret, if there is one that can be read. */
export function certificateIn(data: SecretData | undefined): X509Certificate | undefined {
  if (!data) return undefined;
  if (!certificates.has(data)) certificates.set(data, certificateOf(secretText(data, "tls.crt") ?? ""));
  return certificates.get(data);
}

/** The authorities that whoever uses the Secret trusts; what cannot be read is passed over. */
export function trustedIn(data: SecretData | undefined): readonly X509Certificate[] {
  const known = data && authorities.get(data);
  if (!data || known) return known ?? [];
  const read = certificatesOf(secretText(data, "ca.crt") ?? "");
  authorities.set(data, read);
  return read;
}

/** The readable certificates in a text. */
export function certificatesOf(text: string): readonly X509Certificate[] {
  return pemCertificates(text).flatMap((pem) => certificateOf(pem) ?? []);
}

/** Whether that authority has signed it. */
export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** Why the Secret's key is not that certificate's; undefined: it is. */
export function keyFlaw(data: SecretData | undefined, certificate: X509Certificate): string | undefined {
  if (data && keyOwners.get(data) === certificate) return undefined;
  try {
    const isItsKey = certificate.checkPrivateKey(createPrivateKey(secretText(data, "tls.key") ?? ""));
    if (data && isItsKey) keyOwners.set(data, certificate);
    return isItsKey ? undefined : "the private key does not match the certificate";
  } catch {
    return "the private key cannot be parsed";
  }
}

function certificateOf(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}
