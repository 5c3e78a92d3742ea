import type { X509Certificate } from "node:crypto";
import type { CACertificate, Leaf, Validity } from "../plan/tls/ca-rotation.ts";
import { secretCertificate, isIssuedBy, secretTrustedCAs, type SecretData } from "./secret-data.ts";

/** Caches the result for each Secret. Every reconcile needs it, and signatures are slow to verify. */
const leafCache = new WeakMap<SecretData, Leaf>();

/** Parses a Secret into the planner's model. Returns undefined if it has no certificate. */
export function parseLeafCertificate(data: SecretData | undefined): Leaf | undefined {
  const cached = data && leafCache.get(data);
  const certificate = secretCertificate(data);
  if (!data || !certificate || cached) return cached;
  const trusted = secretTrustedCAs(data);
  const issuers = trusted.filter((ca) => isIssuedBy(certificate, ca)).map((ca) => toCACertificate(ca).id);
  const leaf = { ...validityPeriod(certificate), trusted: trusted.map(toCACertificate), issuers };
  leafCache.set(data, leaf);
  return leaf;
}

/** Converts a CA certificate to the planner's model. Its ID is its PEM text. */
export function toCACertificate(certificate: X509Certificate): CACertificate {
  return { id: certificate.toString(), ...validityPeriod(certificate) };
}

function validityPeriod({ validFromDate, validToDate }: X509Certificate): Validity {
  return { beginMs: validFromDate.getTime(), endMs: validToDate.getTime() };
}
