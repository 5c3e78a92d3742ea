import type { X509Certificate } from "node:crypto";
import { signingAlgorithm } from "../../server/host/signing-algorithm.ts";
import { subjectOf, type WantedCertificate } from "../resources/cluster-certificates.ts";
import { CERTIFICATE_MS, INTRODUCTION_MS, LATEST_MS } from "./certificate-life.ts";
import { hostNames } from "./host-name.ts";
import {
  certificateIn,
  inOfficeSinceMs,
  isIssuedBy,
  keyFlaw,
  secretText,
  trustedIn,
  type SecretData,
} from "./secret-data.ts";
import { signerOf } from "./succession.ts";

/** Time for every kubelet to bring a changed Secret to its pods. */
const DELIVERY_MS = 10 * 60 * 1000;

/** The flaw of a certificate that is good but for hosts that it does not name. */
export const OTHER_HOSTS = "it is for other hosts";

/** A certificate that there is. */
export interface JudgedCertificate {
  /** Why it has to be made anew, in words; undefined: it is good. */
  readonly flaw: string | undefined;
  /** Whether what stands beside it is as it should be: whom to trust, and where the cluster is. */
  readonly isWellInformed: boolean;
  /** When it is renewed. */
  readonly renewalMs: number;
  readonly expiryMs: number;
}

/** What certificates are judged by. */
export interface JudgedBy {
  /** Data of the Secret with the cluster's authority. */
  readonly authority: SecretData | undefined;
  readonly nowMs: number;
}

/** Judges what is in a Secret; undefined if that is no certificate at all. */
export function judgeCertificate(
  data: SecretData | undefined,
  wanted: WantedCertificate,
  { authority, nowMs }: JudgedBy,
): JudgedCertificate | undefined {
  const certificate = certificateIn(data);
  if (!certificate) return undefined;
  const isAuthority = wanted.purpose === "Authority";
  const renewalMs = isAuthority ? successionOf(certificate) : renewalOf(certificate, authority);
  const found =
    nowMs >= renewalMs
      ? "it is time to renew it"
      : (keyFlaw(data, certificate) ??
        (isAuthority ? authorityFlaw(data, certificate) : leafFlaw(data, certificate, wanted)));
  const flaw = found === OTHER_HOSTS && isSignerUnknown(certificate, { authority, nowMs }) ? undefined : found;
  const isWellInformed = isAuthority || (trusts(data, authority) && tells(data, wanted));
  return { flaw, isWellInformed, renewalMs, expiryMs: certificate.validToDate.getTime() };
}

/** The former authority's key is lost, and some members may not trust the new one yet: new hosts have to wait. */
function isSignerUnknown(certificate: X509Certificate, { authority, nowMs }: JudgedBy): boolean {
  const signer = signerOf(authority, nowMs);
  const issuer = certificateIn(signer);
  return (
    issuer !== undefined &&
    nowMs < (inOfficeSinceMs(signer) ?? -Infinity) + DELIVERY_MS &&
    !isIssuedBy(certificate, issuer)
  );
}

/** After two thirds of its life; later if that would be the first certificate of a new authority. */
function renewalOf(certificate: X509Certificate, authority: SecretData | undefined): number {
  const { validFromDate, validToDate } = certificate;
  const [beginMs, endMs] = [validFromDate.getTime(), validToDate.getTime()];
  const dueMs = beginMs + ((endMs - beginMs) * 2) / 3;
  const issuer = certificateIn(authority);
  const sinceMs = inOfficeSinceMs(authority);
  if (!issuer || sinceMs === undefined || isIssuedBy(certificate, issuer)) return dueMs;
  return Math.max(dueMs, Math.min(sinceMs + INTRODUCTION_MS, endMs - LATEST_MS));
}

/** An authority gets a successor when the certificates that it signs would have to end with it. */
function successionOf({ validFromDate, validToDate }: X509Certificate): number {
  const [beginMs, endMs] = [validFromDate.getTime(), validToDate.getTime()];
  return Math.max(beginMs + ((endMs - beginMs) * 2) / 3, endMs - CERTIFICATE_MS);
}

function authorityFlaw(data: SecretData | undefined, { ca }: X509Certificate): string | undefined {
  return ca && signingAlgorithm(secretText(data, "tls.key") ?? "") ? undefined : "it cannot vouch for others";
}

/** One of a former authority is good until it is renewed: everybody still trusts that one. */
function leafFlaw(
  data: SecretData | undefined,
  certificate: X509Certificate,
  wanted: WantedCertificate,
): string | undefined {
  const isVouchedFor = trustedIn(data).some((issuer) => isIssuedBy(certificate, issuer));
  if (!isVouchedFor) return "no authority that it names has signed it";
  if (certificate.subject !== subjectOf(wanted)) return "it is for another name";
  // Names that are no longer wanted go with its renewal: nodes and their addresses come and go.
  const named = new Set(namesIn(certificate));
  return hostNames(wanted.hosts).every((host) => named.has(host)) ? undefined : OTHER_HOSTS;
}

function trusts(data: SecretData | undefined, authority: SecretData | undefined): boolean {
  const wanted = certificateIn(authority)?.fingerprint256;
  return trustedIn(data).some(({ fingerprint256 }) => fingerprint256 === wanted);
}

function tells(data: SecretData | undefined, { facts }: WantedCertificate): boolean {
  return Object.entries(facts).every(([key, value]) => secretText(data, key) === value);
}

/** The hosts that a certificate names. */
export function namesIn({ subjectAltName = "" }: X509Certificate): readonly string[] {
  const names = subjectAltName.split(", ").filter((name) => name !== "");
  return hostNames(names.map((name) => name.replace(/^(DNS|IP Address):/, "")));
}
