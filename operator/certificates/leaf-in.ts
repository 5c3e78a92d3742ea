import type { X509Certificate } from "node:crypto";
import type { Authority, Leaf, Validity } from "../plan/tls/ca-rotation.ts";
import { certificateIn, isIssuedBy, trustedIn, type SecretData } from "./secret-data.ts";

/** Each look at a cluster asks for it again, and signatures are slow to check. */
const leaves = new WeakMap<SecretData, Leaf>();

/** A Secret as the plan sees it; undefined if it has no certificate. */
export function leafIn(data: SecretData | undefined): Leaf | undefined {
  const known = data && leaves.get(data);
  const certificate = certificateIn(data);
  if (!data || !certificate || known) return known;
  const trusted = trustedIn(data);
  const issuers = trusted.filter((each) => isIssuedBy(certificate, each)).map((each) => authorityOf(each).id);
  const leaf = { ...validityOf(certificate), trusted: trusted.map(authorityOf), issuers };
  leaves.set(data, leaf);
  return leaf;
}

/** An authority as the plan sees it. Its id is its PEM text. */
export function authorityOf(certificate: X509Certificate): Authority {
  return { id: certificate.toString(), ...validityOf(certificate) };
}

function validityOf({ validFromDate, validToDate }: X509Certificate): Validity {
  return { beginMs: validFromDate.getTime(), endMs: validToDate.getTime() };
}
