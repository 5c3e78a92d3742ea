import type { X509Certificate } from "node:crypto";
import type { CACertificate, Leaf, Validity } from "../plan/tls/ca-rotation.ts";
import { secretCertificate, isIssuedBy, secretTrustedCAs, type SecretData } from "./secret-data.ts";

/** Each look at a cluster asks for it again, and signatures are slow to check. */
const leafCache = new WeakMap<SecretData, Leaf>();

/** A Secret as the plan sees it; undefined if it has no certificate. */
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

/** An authority as the plan sees it. Its id is its PEM text. */
export function toCACertificate(certificate: X509Certificate): CACertificate {
  return { id: certificate.toString(), ...validityPeriod(certificate) };
}

function validityPeriod({ validFromDate, validToDate }: X509Certificate): Validity {
  return { beginMs: validFromDate.getTime(), endMs: validToDate.getTime() };
}
