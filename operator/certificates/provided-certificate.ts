import type { X509Certificate } from "node:crypto";
import { readCommonName } from "../../server/security/x509/certificate-rules.ts";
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
/** The maximum number of certificates in `tls.crt` that are considered. */
const CHAIN_MAX = 8;

/** Builds the data of the cluster's own Secret from a user-provided Secret. */
export function providedSecretData(provided: SecretData, { extraData }: DesiredCertificate): Record<string, string> {
  const files = ["ca.crt", "tls.crt", "tls.key"].map((key) => [key, provided[key] ?? ""] as const);
  return { ...secretData(extraData), ...Object.fromEntries(files) };
}

/**
 * Returns the reason why a user-provided Secret is unusable for its purpose, or undefined if it is valid.
 * `reservedNames` lists the common names that grant access to the peer ports.
 */
export function validateProvidedCertificate(
  provided: SecretData,
  desired: DesiredCertificate,
  reservedNames: readonly string[],
  nowMs: number,
): string | undefined {
  const certificate = secretCertificate(provided);
  if (!certificate) return "tls.crt contains no certificate";
  return (
    validatePrivateKey(provided, certificate) ??
    validateChain(provided, nowMs) ??
    validateCommonName(certificate, desired, reservedNames) ??
    validateKeyUsage(certificate, desired) ??
    validateHosts(certificate, desired)
  );
}

/**
 * Checks whether switching from the Secret `inUse` to `provided` would break mutual TLS. That is the case if `inUse` is
 * currently valid, and either Secret's certificate does not chain to a CA that the other Secret trusts.
 */
export function breaksMutualTrust(provided: SecretData, inUse: SecretData, nowMs: number): boolean {
  return validateChain(inUse, nowMs) === undefined && !(buildChain(provided, inUse) && buildChain(inUse, provided));
}

/** Caches each Secret's own chain. Every reconcile needs it, and signatures are slow to verify. */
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

/**
 * Builds the chain from the certificate in `presenter` to a root that `verifier` trusts. If several roots share a key,
 * the one that expires last is used.
 */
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

/**
 * Validates the common name. If the subject has several, the last one is used, because the members use that one too.
 */
function validateCommonName(
  certificate: X509Certificate,
  { purpose, commonName }: DesiredCertificate,
  reservedNames: readonly string[],
): string | undefined {
  const name = readCommonName({ x509: certificate });
  if (purpose === "Connection")
    return reservedNames.includes(name)
      ? `its common name "${name}" would give applications access to the peer ports`
      : undefined;
  return name === commonName ? undefined : `its common name is "${name}", but must be "${commonName}"`;
}

/** Validates the extended key usage. A certificate without one is valid for all purposes. */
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
