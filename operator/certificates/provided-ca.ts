import type { X509Certificate } from "node:crypto";
import { CLIENT_AUTH, SERVER_AUTH } from "../../server/security/x509/certificate-chain.ts";
import { readCertificate } from "../../server/security/x509/certificate.ts";
import type { DesiredCertificate } from "../resources/tls/cluster-certificates.ts";
import { CERTIFICATE_LIFETIME_MS, DAY_MS } from "../plan/tls/certificate-lifetime.ts";
import { evaluateCertificate } from "./evaluate-certificate.ts";
import {
  secretCertificate,
  parsePemCertificates,
  CHAIN_KEY,
  PREVIOUS_CAS_KEY,
  ACTIVE_SINCE_KEY,
  isIssuedBy,
  secretData,
  secretText,
  type SecretData,
} from "./secret-data.ts";

/**
 * How long before its expiry the operator warns about a CA that has not been renewed. The cluster stops working when
 * its CA expires.
 */
const EXPIRY_WARNING_MS = 90 * DAY_MS;

/** Checks whether the CA in use expires so soon that its owner has to renew it now. */
export function caExpiresSoon(caSecret: SecretData | undefined, nowMs: number): boolean {
  const certificate = secretCertificate(caSecret);
  return certificate !== undefined && certificate.validToDate.getTime() < nowMs + EXPIRY_WARNING_MS;
}

/**
 * Returns the reason why a user-provided CA cannot serve as a cluster's CA, or undefined if it can. A site that
 * `isJoining` has no choice but its partner's CA, however soon that expires.
 */
export function validateProvidedCA(
  provided: SecretData | undefined,
  desired: DesiredCertificate,
  nowMs: number,
  isJoining = false,
): string | undefined {
  const certificate = secretCertificate(provided);
  // A CA is never due for renewal at the start of its validity.
  const atMs = isJoining && certificate ? certificate.validFromDate.getTime() : nowMs;
  const evaluation = evaluateCertificate(provided, desired, { caSecret: undefined, nowMs: atMs });
  if (!certificate || !evaluation) return "tls.crt contains no certificate";
  if (isJoining && evaluation.expiryMs <= nowMs) return "it has expired";
  if (!isJoining && evaluation.expiryMs < nowMs + CERTIFICATE_LIFETIME_MS)
    return "it expires within a year, and so would every certificate that it signs";
  if (evaluation.problem !== undefined) return evaluation.problem;
  if (certificate.validFromDate.getTime() > nowMs) return "it is not valid yet";
  return isIssuedBy(certificate, certificate) ? validateConstraints(certificate) : undefined;
}

/**
 * Validates the CA's name constraints and key usage. Without this check, members would reject each other months later,
 * at the first renewal.
 */
function validateConstraints(certificate: X509Certificate): string | undefined {
  const { constraints, purposes = [SERVER_AUTH, CLIENT_AUTH] } = readCertificate(certificate);
  if (constraints)
    return "it has name constraints, which are not supported because the members' names and addresses change";
  return purposes.includes(SERVER_AUTH) && purposes.includes(CLIENT_AUTH)
    ? undefined
    : "its extended key usage must allow server auth and client auth";
}

/** Checks whether the cluster's CA is a copy of the user-provided one. */
export function isCopyOfProvidedCA(caSecret: SecretData | undefined, provided: SecretData): boolean {
  const chain = secretText(caSecret, CHAIN_KEY) ?? "";
  const isSame =
    chain === ""
      ? secretCertificate(caSecret)?.fingerprint256 === secretCertificate(provided)?.fingerprint256
      : chain === chainPem(provided);
  return (
    isSame &&
    secretCertificate(caSecret) !== undefined &&
    secretText(caSecret, "tls.key") === secretText(provided, "tls.key")
  );
}

/**
 * Builds the data of the cluster's CA Secret from a user-provided CA, so that the CA signs like one that the operator
 * generated. The root CA above an intermediate CA is never trusted. Otherwise, any certificate from that root CA with
 * the common name "root" would give full control of the cluster.
 */
export async function copyProvidedCA(provided: SecretData, nowMs: number): Promise<Readonly<Record<string, string>>> {
  const first = secretCertificate(provided);
  const isIntermediate = first !== undefined && !isIssuedBy(first, first);
  const pair = { certificate: first?.toString() ?? "", key: secretText(provided, "tls.key") ?? "" };
  // Loaded on demand, because the module takes 25 MB of memory.
  const { selfSignedCopy } = await import("../../server/security/x509/issue-certificate.ts");
  const certificate = isIntermediate ? await selfSignedCopy(pair) : pair.certificate;
  return secretData({
    "ca.crt": certificate,
    "tls.crt": certificate,
    "tls.key": pair.key,
    [CHAIN_KEY]: isIntermediate ? chainPem(provided) : "",
    [ACTIVE_SINCE_KEY]: new Date(nowMs).toISOString(),
    [PREVIOUS_CAS_KEY]: secretText(provided, PREVIOUS_CAS_KEY) ?? "",
  });
}

function chainPem(provided: SecretData): string {
  return parsePemCertificates(secretText(provided, "tls.crt") ?? "")
    .map((certificate) => certificate.toString())
    .join("");
}
