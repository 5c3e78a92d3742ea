import type { X509Certificate } from "node:crypto";
import type { DesiredCertificate } from "../resources/tls/cluster-certificates.ts";
import { hostNames } from "./host-name.ts";
import { certificateHosts } from "./evaluate-certificate.ts";
import {
  secretCertificate,
  parsePemCertificates,
  isIssuedBy,
  validatePrivateKey,
  secretData,
  secretText,
  secretTrustedCAs,
  type SecretData,
} from "./secret-data.ts";

const PURPOSES = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" } as const;
/** Certificates in `tls.crt` that are looked at. */
const CHAIN_MAX = 8;

/** What the cluster's own Secret gets of one that a user has brought. */
export function providedSecretData(provided: SecretData, { extraData }: DesiredCertificate): Record<string, string> {
  const files = ["ca.crt", "tls.crt", "tls.key"].map((key) => [key, provided[key] ?? ""] as const);
  return { ...secretData(extraData), ...Object.fromEntries(files) };
}

/** Why a Secret that a user has brought is not fit for that purpose; undefined: it is. `reserved`: the names that open peer ports. */
export function validateProvidedCertificate(
  provided: SecretData,
  desired: DesiredCertificate,
  reserved: readonly string[],
  nowMs: number,
): string | undefined {
  const certificate = secretCertificate(provided);
  if (!certificate) return "tls.crt contains no certificate";
  return (
    validatePrivateKey(provided, certificate) ??
    validateChain(provided, nowMs) ??
    validateCommonName(certificate, desired, reserved) ??
    validateKeyUsage(certificate, desired) ??
    validateHosts(certificate, desired)
  );
}

/** Whether the holders of two Secrets would turn each other away, though `inUse` works now. */
export function breaksMutualTrust(provided: SecretData, inUse: SecretData, nowMs: number): boolean {
  return validateChain(inUse, nowMs) === undefined && !(buildChain(provided, inUse) && buildChain(inUse, provided));
}

/** Each look at a cluster asks for it again, and signatures are slow to check. */
const chainCache = new WeakMap<SecretData, readonly X509Certificate[] | undefined>();

function validateChain(data: SecretData, nowMs: number): string | undefined {
  if (!chainCache.has(data)) chainCache.set(data, buildChain(data, data));
  const chain = chainCache.get(data);
  if (!chain) return "it does not chain to a self-signed CA in ca.crt (append intermediate CAs to tls.crt)";
  for (const [index, { validFromDate, validToDate }] of chain.entries()) {
    const subject = index === 0 ? "it" : "its CA";
    if (nowMs > validToDate.getTime()) return `${subject} expired at ${validToDate.toISOString()}`;
    if (nowMs < validFromDate.getTime()) return `${subject} is not valid before ${validFromDate.toISOString()}`;
  }
  return undefined;
}

/** From the certificate of one Secret up to a root that the other trusts. Of roots with one key the one that lasts longest counts. */
function buildChain(presenter: SecretData, verifier: SecretData): readonly X509Certificate[] | undefined {
  const roots = secretTrustedCAs(verifier)
    .filter((candidate) => isIssuedBy(candidate, candidate))
    .toSorted((a, b) => b.validToDate.getTime() - a.validToDate.getTime());
  const chain: X509Certificate[] = [];
  for (const certificate of parsePemCertificates(secretText(presenter, "tls.crt") ?? "").slice(0, CHAIN_MAX)) {
    const child = chain.at(-1);
    if (child && !(certificate.ca && isIssuedBy(child, certificate))) return undefined;
    chain.push(certificate);
    const root = roots.find((candidate) => isIssuedBy(certificate, candidate));
    if (root) return [...chain, root];
  }
  return undefined;
}

/** Of several common names the last one counts, as for the members. */
function validateCommonName(
  certificate: X509Certificate,
  { purpose, commonName }: DesiredCertificate,
  reserved: readonly string[],
): string | undefined {
  const name = [certificate.toLegacyObject().subject.CN ?? ""].flat().at(-1) ?? "";
  if (purpose === "Connection")
    return reserved.includes(name)
      ? `its common name "${name}" would give applications access to the peer ports`
      : undefined;
  return name === commonName ? undefined : `its common name is "${name}", but must be "${commonName}"`;
}

/** One that names no purposes is good for all. */
function validateKeyUsage(certificate: X509Certificate, { purpose }: DesiredCertificate): string | undefined {
  const usages = certificate.keyUsage as readonly string[] | undefined;
  const needed = purpose === "Members" ? (["server", "client"] as const) : (["client"] as const);
  const missing = needed.find((usage) => usages?.includes(PURPOSES[usage]) === false);
  return missing && `its extended key usage lacks ${missing} auth`;
}

function validateHosts(certificate: X509Certificate, { hosts }: DesiredCertificate): string | undefined {
  const names = certificateHosts(certificate);
  const missing = hostNames(hosts).filter(
    (host) => !names.includes(host) && certificate.checkHost(host, { subject: "never" }) === undefined,
  );
  return missing.length === 0 ? undefined : `its subject alternative names lack ${missing.join(", ")}`;
}
