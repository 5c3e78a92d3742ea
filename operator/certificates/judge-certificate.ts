import type { X509Certificate } from "node:crypto";
import { signingAlgorithm } from "../../server/host/x509/signing-algorithm.ts";
import { subjectOf, type WantedCertificate } from "../resources/cluster-certificates.ts";
import { isTold, renewalMs, replaceableMs, successionMs } from "../plan/tls/ca-rotation.ts";
import { hostNames } from "./host-name.ts";
import { leafIn } from "./leaf-in.ts";
import { certificateIn, keyFlaw, secretText, type SecretData } from "./secret-data.ts";
import { officeIn } from "./succession.ts";

/** The flaw of a certificate that is good but for hosts that it does not name. */
export const OTHER_HOSTS = "it does not cover all required hosts";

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
  const leaf = leafIn(data);
  if (!certificate || !leaf) return undefined;
  const office = officeIn(authority);
  const isAuthority = wanted.purpose === "Authority";
  const dueMs = isAuthority ? successionMs(leaf) : renewalMs(office, leaf, nowMs);
  const found =
    nowMs >= dueMs
      ? "it is due for renewal"
      : (keyFlaw(data, certificate) ??
        (isAuthority ? authorityFlaw(data, certificate) : leafFlaw(data, certificate, wanted)));
  const hostsWait = office !== undefined && nowMs < replaceableMs(office, leaf, nowMs);
  const flaw = found === OTHER_HOSTS && hostsWait ? undefined : found;
  const isWellInformed = isAuthority || (office !== undefined && isTold(office, leaf, nowMs) && tells(data, wanted));
  return { flaw, isWellInformed, renewalMs: dueMs, expiryMs: leaf.endMs };
}

function authorityFlaw(data: SecretData | undefined, { ca }: X509Certificate): string | undefined {
  return ca && signingAlgorithm(secretText(data, "tls.key") ?? "") ? undefined : "it cannot sign certificates";
}

/** One of a former authority is good until it is renewed: everybody still trusts that one. */
function leafFlaw(
  data: SecretData | undefined,
  certificate: X509Certificate,
  wanted: WantedCertificate,
): string | undefined {
  if (leafIn(data)?.issuers.length === 0) return "it is not signed by a CA in its ca.crt";
  if (certificate.subject !== subjectOf(wanted)) return "its subject does not match";
  // Names that are no longer wanted go with its renewal: nodes and their addresses come and go.
  const named = new Set(namesIn(certificate));
  return hostNames(wanted.hosts).every((host) => named.has(host)) ? undefined : OTHER_HOSTS;
}

function tells(data: SecretData | undefined, { facts }: WantedCertificate): boolean {
  return Object.entries(facts).every(([key, value]) => secretText(data, key) === value);
}

/** The hosts that a certificate names. */
export function namesIn({ subjectAltName = "" }: X509Certificate): readonly string[] {
  const names = subjectAltName.split(", ").filter((name) => name !== "");
  return hostNames(names.map((name) => name.replace(/^(DNS|IP Address):/, "")));
}
