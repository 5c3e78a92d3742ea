import type { X509Certificate } from "node:crypto";
import { signingAlgorithm } from "../../server/host/x509/signing-algorithm.ts";
import { certificateSubject, type DesiredCertificate } from "../resources/tls/cluster-certificates.ts";
import { trustsCurrentCAs, renewalMs, replaceableFromMs, caRenewalMs } from "../plan/tls/ca-rotation.ts";
import { hostNames } from "./host-name.ts";
import { parseLeafCertificate } from "./parse-leaf-certificate.ts";
import { secretCertificate, validatePrivateKey, secretText, type SecretData } from "./secret-data.ts";
import { parseClusterCAs } from "./ca-secret.ts";

/** The flaw of a certificate that is good but for hosts that it does not name. */
export const MISSING_HOSTS = "it does not cover all required hosts";

/** A certificate that there is. */
export interface CertificateEvaluation {
  /** Why it has to be made anew, in words; undefined: it is good. */
  readonly problem: string | undefined;
  /** Whether what stands beside it is as it should be: whom to trust, and where the cluster is. */
  readonly hasCurrentBundle: boolean;
  /** When it is renewed. */
  readonly renewalMs: number;
  readonly expiryMs: number;
}

/** What certificates are judged by. */
export interface EvaluationContext {
  /** Data of the Secret with the cluster's authority. */
  readonly caSecret: SecretData | undefined;
  readonly nowMs: number;
}

/** Judges what is in a Secret; undefined if that is no certificate at all. */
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
    isCA || (cas !== undefined && trustsCurrentCAs(cas, leaf, nowMs) && hasDesiredFacts(data, desired));
  return { problem, hasCurrentBundle, renewalMs: dueMs, expiryMs: leaf.endMs };
}

function validateCA(data: SecretData | undefined, { ca }: X509Certificate): string | undefined {
  return ca && signingAlgorithm(secretText(data, "tls.key") ?? "") ? undefined : "it cannot sign certificates";
}

/** One of a former authority is good until it is renewed: everybody still trusts that one. */
function validateLeaf(
  data: SecretData | undefined,
  certificate: X509Certificate,
  desired: DesiredCertificate,
): string | undefined {
  if (parseLeafCertificate(data)?.issuers.length === 0) return "it is not signed by a CA in its ca.crt";
  if (certificate.subject !== certificateSubject(desired)) return "its subject does not match";
  // Names that are no longer wanted go with its renewal: nodes and their addresses come and go.
  const hosts = new Set(certificateHosts(certificate));
  return hostNames(desired.hosts).every((host) => hosts.has(host)) ? undefined : MISSING_HOSTS;
}

function hasDesiredFacts(data: SecretData | undefined, { extraData }: DesiredCertificate): boolean {
  return Object.entries(extraData).every(([key, value]) => secretText(data, key) === value);
}

/** The hosts that a certificate names. */
export function certificateHosts({ subjectAltName = "" }: X509Certificate): readonly string[] {
  const names = subjectAltName.split(", ").filter((name) => name !== "");
  return hostNames(names.map((name) => name.replace(/^(DNS|IP Address):/, "")));
}
