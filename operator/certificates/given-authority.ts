import type { X509Certificate } from "node:crypto";
import { CLIENT, SERVER } from "../../server/host/x509/certificate-chain.ts";
import { readCertificate } from "../../server/host/x509/certificate.ts";
import type { WantedCertificate } from "../resources/cluster-certificates.ts";
import { CERTIFICATE_MS, DAY_MS } from "../plan/tls/certificate-lifetime.ts";
import { judgeCertificate } from "./judge-certificate.ts";
import {
  certificateIn,
  certificatesOf,
  CHAIN,
  IN_OFFICE_SINCE,
  isIssuedBy,
  secretData,
  secretText,
  type SecretData,
} from "./secret-data.ts";

/** So long before its end an authority that nobody renews is told: the cluster ends with it. */
const NOTICE_MS = 90 * DAY_MS;

/** Whether the owner of an authority that is in use has to renew it now. */
export function endsSoon(own: SecretData | undefined, nowMs: number): boolean {
  const certificate = certificateIn(own);
  return certificate !== undefined && certificate.validToDate.getTime() < nowMs + NOTICE_MS;
}

/** Why an authority that a user has brought cannot be a cluster's, in words; undefined: it can. */
export function givenFlaw(given: SecretData | undefined, wanted: WantedCertificate, nowMs: number): string | undefined {
  const certificate = certificateIn(given);
  const judged = judgeCertificate(given, wanted, { authority: undefined, nowMs });
  if (!certificate || !judged) return "tls.crt contains no certificate";
  if (judged.expiryMs < nowMs + CERTIFICATE_MS)
    return "it expires within a year, and so would every certificate that it signs";
  if (judged.flaw !== undefined) return judged.flaw;
  if (certificate.validFromDate.getTime() > nowMs) return "it is not valid yet";
  return isIssuedBy(certificate, certificate) ? limitFlaw(certificate) : undefined;
}

/** Left unchecked, members would refuse each other months later, at the first renewal. */
function limitFlaw(certificate: X509Certificate): string | undefined {
  const { constraints, purposes = [SERVER, CLIENT] } = readCertificate(certificate);
  if (constraints)
    return "it has name constraints, which are not supported because the members' names and addresses change";
  return purposes.includes(SERVER) && purposes.includes(CLIENT)
    ? undefined
    : "its extended key usage must allow server auth and client auth";
}

/** Whether the cluster's authority is the one that the user has brought. */
export function isCopyOf(own: SecretData | undefined, given: SecretData): boolean {
  const chain = secretText(own, CHAIN) ?? "";
  const isSame =
    chain === ""
      ? certificateIn(own)?.fingerprint256 === certificateIn(given)?.fingerprint256
      : chain === chainOf(given);
  return isSame && certificateIn(own) !== undefined && secretText(own, "tls.key") === secretText(given, "tls.key");
}

/**
 * What the Secret with the cluster's authority should have, so that it signs as one of the operator's own does. The root of an
 * intermediate is never trusted: anybody who got a certificate named root from it would own the cluster.
 */
export async function copyOf(given: SecretData, nowMs: number): Promise<Readonly<Record<string, string>>> {
  const first = certificateIn(given);
  const isIntermediate = first !== undefined && !isIssuedBy(first, first);
  const pair = { certificate: first?.toString() ?? "", key: secretText(given, "tls.key") ?? "" };
  // Loaded only when needed: it takes 25 MB.
  const { selfSignedCopy } = await import("../../server/host/x509/issue-certificate.ts");
  const certificate = isIntermediate ? await selfSignedCopy(pair) : pair.certificate;
  return secretData({
    "ca.crt": certificate,
    "tls.crt": certificate,
    "tls.key": pair.key,
    [CHAIN]: isIntermediate ? chainOf(given) : "",
    [IN_OFFICE_SINCE]: new Date(nowMs).toISOString(),
  });
}

function chainOf(given: SecretData): string {
  return certificatesOf(secretText(given, "tls.crt") ?? "")
    .map((each) => each.toString())
    .join("");
}
