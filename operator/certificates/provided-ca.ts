import type { X509Certificate } from "node:crypto";
import { CLIENT, SERVER } from "../../server/host/x509/certificate-chain.ts";
import { readCertificate } from "../../server/host/x509/certificate.ts";
import type { DesiredCertificate } from "../resources/tls/cluster-certificates.ts";
import { CERTIFICATE_LIFETIME_MS, DAY_MS } from "../plan/tls/certificate-lifetime.ts";
import { evaluateCertificate } from "./evaluate-certificate.ts";
import {
  secretCertificate,
  parsePemCertificates,
  CHAIN_KEY,
  ACTIVE_SINCE_KEY,
  isIssuedBy,
  secretData,
  secretText,
  type SecretData,
} from "./secret-data.ts";

/** So long before its end an authority that nobody renews is told: the cluster ends with it. */
const NOTICE_MS = 90 * DAY_MS;

/** Whether the owner of an authority that is in use has to renew it now. */
export function caExpiresSoon(own: SecretData | undefined, nowMs: number): boolean {
  const certificate = secretCertificate(own);
  return certificate !== undefined && certificate.validToDate.getTime() < nowMs + NOTICE_MS;
}

/** Why an authority that a user has brought cannot be a cluster's, in words; undefined: it can. */
export function validateProvidedCA(
  provided: SecretData | undefined,
  desired: DesiredCertificate,
  nowMs: number,
): string | undefined {
  const certificate = secretCertificate(provided);
  const evaluation = evaluateCertificate(provided, desired, { caSecret: undefined, nowMs });
  if (!certificate || !evaluation) return "tls.crt contains no certificate";
  if (evaluation.expiryMs < nowMs + CERTIFICATE_LIFETIME_MS)
    return "it expires within a year, and so would every certificate that it signs";
  if (evaluation.problem !== undefined) return evaluation.problem;
  if (certificate.validFromDate.getTime() > nowMs) return "it is not valid yet";
  return isIssuedBy(certificate, certificate) ? validateConstraints(certificate) : undefined;
}

/** Left unchecked, members would refuse each other months later, at the first renewal. */
function validateConstraints(certificate: X509Certificate): string | undefined {
  const { constraints, purposes = [SERVER, CLIENT] } = readCertificate(certificate);
  if (constraints)
    return "it has name constraints, which are not supported because the members' names and addresses change";
  return purposes.includes(SERVER) && purposes.includes(CLIENT)
    ? undefined
    : "its extended key usage must allow server auth and client auth";
}

/** Whether the cluster's authority is the one that the user has brought. */
export function isCopyOfProvidedCA(own: SecretData | undefined, provided: SecretData): boolean {
  const chain = secretText(own, CHAIN_KEY) ?? "";
  const isSame =
    chain === ""
      ? secretCertificate(own)?.fingerprint256 === secretCertificate(provided)?.fingerprint256
      : chain === chainPem(provided);
  return (
    isSame && secretCertificate(own) !== undefined && secretText(own, "tls.key") === secretText(provided, "tls.key")
  );
}

/**
 * What the Secret with the cluster's authority should have, so that it signs as one of the operator's own does. The root of an
 * intermediate is never trusted: anybody who got a certificate named root from it would own the cluster.
 */
export async function copyProvidedCA(provided: SecretData, nowMs: number): Promise<Readonly<Record<string, string>>> {
  const first = secretCertificate(provided);
  const isIntermediate = first !== undefined && !isIssuedBy(first, first);
  const pair = { certificate: first?.toString() ?? "", key: secretText(provided, "tls.key") ?? "" };
  // Loaded only when needed: it takes 25 MB.
  const { selfSignedCopy } = await import("../../server/host/x509/issue-certificate.ts");
  const certificate = isIntermediate ? await selfSignedCopy(pair) : pair.certificate;
  return secretData({
    "ca.crt": certificate,
    "tls.crt": certificate,
    "tls.key": pair.key,
    [CHAIN_KEY]: isIntermediate ? chainPem(provided) : "",
    [ACTIVE_SINCE_KEY]: new Date(nowMs).toISOString(),
  });
}

function chainPem(provided: SecretData): string {
  return parsePemCertificates(secretText(provided, "tls.crt") ?? "")
    .map((certificate) => certificate.toString())
    .join("");
}
