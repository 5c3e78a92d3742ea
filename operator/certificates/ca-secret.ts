import { activeSigner, type ClusterCAs, type SigningCA } from "../plan/tls/ca-rotation.ts";
import { CLIENT_CAS_KEY, inheritanceUpdate } from "./inherited-cas.ts";
import { toCACertificate } from "./parse-leaf-certificate.ts";
import {
  secretCertificate,
  CHAIN_KEY,
  PREVIOUS_CAS_KEY,
  ACTIVE_SINCE_KEY,
  caActiveSinceMs,
  parsePemCertificates,
  validatePrivateKey,
  secretData,
  secretText,
  type SecretData,
} from "./secret-data.ts";

/**
 * The key in a CA Secret that is "true" while a new CA is being announced. The announcement lasts until all of the
 * cluster's Secrets have been observed to trust the CA.
 */
const ANNOUNCING_KEY = "announcing";

/** The entries of the previous CA that a CA Secret keeps, each under `former-KEY`. */
const PREDECESSOR_KEYS = ["tls.crt", "tls.key", CHAIN_KEY, ACTIVE_SINCE_KEY, ANNOUNCING_KEY];

/**
 * Builds the Secret data of a new CA that is not trusted yet. The data also includes the CA that currently signs, as
 * the previous CA. The CAs that a takeover left behind are retired with it.
 */
export function successorCAData(
  next: Readonly<Record<string, string>>,
  former: SecretData | undefined,
  nowMs: number,
): Readonly<Record<string, string>> {
  const signing = signingCAData(former, nowMs);
  const predecessorData = Object.fromEntries(PREDECESSOR_KEYS.map((key) => [`former-${key}`, signing?.[key] ?? ""]));
  const cleared = inheritanceUpdate(former, {}, false);
  return { ...next, ...predecessorData, ...cleared, ...secretData({ [ANNOUNCING_KEY]: "true" }) };
}

/** Returns the entries to update in the CA Secret once all other Secrets trust the CA. */
export function announcementCompleteData(nowMs: number): Readonly<Record<string, string>> {
  return secretData({ [ANNOUNCING_KEY]: "false", [ACTIVE_SINCE_KEY]: new Date(nowMs).toISOString() });
}

/** Returns the certificate, key and chain of the CA that currently signs. */
export function signingCAData(caSecret: SecretData | undefined, nowMs: number): SecretData | undefined {
  const cas = parseClusterCAs(caSecret);
  return cas && activeSigner(cas, nowMs) === cas.predecessor ? readPredecessor(caSecret) : caSecret;
}

/** Caches the result for each Secret, because every reconcile needs it. */
const clusterCAsCache = new WeakMap<SecretData, ClusterCAs>();

/** Parses a CA Secret into the planner's model. Returns undefined if it has no certificate. */
export function parseClusterCAs(caSecret: SecretData | undefined): ClusterCAs | undefined {
  const cached = caSecret && clusterCAsCache.get(caSecret);
  if (!caSecret || cached) return cached;
  const current = parseSigningCA(caSecret);
  if (!current) return undefined;
  const former = readPredecessor(caSecret);
  const certificate = secretCertificate(former);
  const canSign = certificate?.ca === true && validatePrivateKey(former, certificate) === undefined;
  const inherited = parsePemCertificates(secretText(caSecret, CLIENT_CAS_KEY) ?? "").map(toCACertificate);
  const previous = parsePemCertificates(secretText(caSecret, PREVIOUS_CAS_KEY) ?? "").map(toCACertificate);
  const cas = { current, predecessor: canSign ? parseSigningCA(former) : undefined, inherited, previous };
  clusterCAsCache.set(caSecret, cas);
  return cas;
}

function readPredecessor(caSecret: SecretData | undefined): SecretData {
  return Object.fromEntries(PREDECESSOR_KEYS.map((key) => [key, caSecret?.[`former-${key}`]]));
}

function parseSigningCA(data: SecretData): SigningCA | undefined {
  const certificate = secretCertificate(data);
  const trustedSinceMs = secretText(data, ANNOUNCING_KEY) === "true" ? Infinity : (caActiveSinceMs(data) ?? -Infinity);
  return certificate && { ...toCACertificate(certificate), trustedSinceMs };
}
