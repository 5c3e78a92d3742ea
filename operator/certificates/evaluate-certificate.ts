import type { X509Certificate } from "node:crypto";
import { signingAlgorithm } from "../../server/security/x509/signing-algorithm.ts";
import { certificateSubject, type DesiredCertificate } from "../resources/tls/cluster-certificates.ts";
import { trustsCurrentCAs, renewalMs, replaceableFromMs, caRenewalMs } from "../plan/tls/ca-rotation.ts";
import { hostNames } from "./host-name.ts";
import { parseLeafCertificate } from "./parse-leaf-certificate.ts";
import { secretCertificate, validatePrivateKey, secretText, type SecretData } from "./secret-data.ts";
import { parseClusterCAs } from "./ca-secret.ts";

/** The problem that is reported for a certificate that lacks some required hosts but is otherwise valid. */
export const MISSING_HOSTS = "it does not cover all required hosts";

/** The result of evaluating an existing certificate. */
export interface CertificateEvaluation {
  /** The reason why the certificate has to be reissued, or undefined if it is valid. */
  readonly problem: string | undefined;
  /** Whether the Secret's other entries are up to date: the trusted CAs and the cluster's connection details. */
  readonly hasCurrentBundle: boolean;
  /** The time at which the certificate is due for renewal. */
  readonly renewalMs: number;
  readonly expiryMs: number;
}

/** The context in which a certificate is evaluated. */
export interface EvaluationContext {
  /** The data of the cluster's CA Secret. */
  readonly caSecret: SecretData | undefined;
  readonly nowMs: number;
}

/** Evaluates the certificate in a Secret. Returns undefined if the Secret has no readable certificate. */
export function evaluateCertificate(
  data: SecretData | undefined,
  desired: DesiredCertificate,
  { caSecret, nowMs }: EvaluationContext,
): CertificateEvaluation | undefined {
  const certificate = secretCertificate(data);
  const leaf = parseLeafCertificate(data);
  if (!certificate || !leaf) return undefined;
  const cas = parseClusterCAs(caSecret);
  const isCA = desired.purpose === "Authority";
  const dueMs = isCA ? caRenewalMs(leaf) : renewalMs(cas, leaf, nowMs);
  const detected =
    nowMs >= dueMs
      ? "it is due for renewal"
      : (validatePrivateKey(data, certificate) ??
        (isCA ? validateCA(data, certificate) : validateLeaf(data, certificate, desired)));
  const mustDeferHosts = cas !== undefined && nowMs < replaceableFromMs(cas, leaf, nowMs);
  const problem = detected === MISSING_HOSTS && mustDeferHosts ? undefined : detected;
  const hasCurrentBundle =
    isCA || (cas !== undefined && trustsCurrentCAs(cas, leaf, nowMs) && hasDesiredExtraData(data, desired));
  return { problem, hasCurrentBundle, renewalMs: dueMs, expiryMs: leaf.endMs };
}

function validateCA(data: SecretData | undefined, { ca }: X509Certificate): string | undefined {
  return ca && signingAlgorithm(secretText(data, "tls.key") ?? "") ? undefined : "it cannot sign certificates";
}

/**
 * Validates a member or client certificate. A certificate from a former CA stays valid until its renewal, because that
 * CA is still trusted.
 */
function validateLeaf(
  data: SecretData | undefined,
  certificate: X509Certificate,
  desired: DesiredCertificate,
): string | undefined {
  if (parseLeafCertificate(data)?.issuers.length === 0) return "it is not signed by a CA in its ca.crt";
  if (certificate.subject !== certificateSubject(desired)) return "its subject does not match";
  // Extra names are tolerated until the renewal, because nodes and their addresses change often.
  const hosts = new Set(certificateHosts(certificate));
  return hostNames(desired.hosts).every((host) => hosts.has(host)) ? undefined : MISSING_HOSTS;
}

function hasDesiredExtraData(data: SecretData | undefined, { extraData }: DesiredCertificate): boolean {
  return Object.entries(extraData).every(([key, value]) => secretText(data, key) === value);
}

/** Returns the hosts in a certificate's subject alternative names. */
export function certificateHosts({ subjectAltName = "" }: X509Certificate): readonly string[] {
  const names = subjectAltName.split(", ").filter((name) => name !== "");
  return hostNames(names.map((name) => name.replace(/^(DNS|IP Address):/, "")));
}
