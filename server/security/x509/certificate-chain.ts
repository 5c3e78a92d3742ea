import type { Certificate } from "./certificate.ts";
import { checkNameConstraints } from "./name-constraints.ts";

/** The role of the remote side of a connection, as the object identifier of an extended key usage. */
export type Purpose = typeof SERVER_AUTH | typeof CLIENT_AUTH;
export const SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
export const CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";
const ANY_PURPOSE = "2.5.29.37.0";

/** The parameters of chain verification. */
export interface ChainRules {
  /** The trusted certificates: root CAs, intermediate CAs or individual leaf certificates. */
  readonly trusted: readonly Certificate[];
  readonly purpose: Purpose;
  readonly nowMs: number;
  /** The checks to run. Defaults to all checks. Tests omit individual checks to show that each is needed. */
  readonly checks?: ChainChecks;
}

/** A partial chain from the leaf upward. `last` is its topmost certificate, which is the one being checked. */
interface ChainPosition {
  readonly chain: readonly Certificate[];
  readonly last: Certificate;
  readonly isTrusted: boolean;
  readonly rules: ChainRules;
}

/**
 * Checks a certificate at its position in the chain, or a whole chain. Returns the reason for rejection, or undefined
 * if the check passes.
 */
type Check = (position: ChainPosition) => string | undefined;

/**
 * The checks for each certificate, and the checks for a whole chain. The latter run once the chain reaches a trusted
 * certificate.
 */
export interface ChainChecks {
  readonly perCertificate: Readonly<Record<string, Check>>;
  readonly wholeChain: Readonly<Record<string, Check>>;
}

/**
 * The signature algorithms that Go accepts, as patterns for their DER encodings in hexadecimal: SHA-2 with RSA, RSA-PSS
 * or ECDSA, and Ed25519.
 */
const STRONG_SIGNATURES = [
  /^06092a864886f70d01010[bcd]/,
  /^06092a864886f70d01010a.*608648016503040[23]0[123]/,
  /^06082a8648ce3d04030[234]/,
  /^06032b6570/,
];
/** Go's minimum RSA key size. */
const MIN_RSA_BITS = 1024;
/**
 * The maximum number of certificates that are tried as issuers, as in Go. The limit is needed because the remote side
 * chooses the certificates.
 */
const MAX_CANDIDATES = 100;

/** The issuer whose signature on a certificate has been verified. That result depends only on the two certificates. */
const verifiedIssuers = new WeakMap<Certificate, Certificate>();

/** The rules of Go's crypto/x509. Unlike OpenSSL, Go ignores the key usage of the leaf certificate. */
export const CHAIN_CHECKS: ChainChecks = {
  perCertificate: {
    criticalExtensions: checkCriticalExtensions,
    validityPeriod: checkValidityPeriod,
    isCA: checkIsCA,
    pathLength: checkPathLength,
  },
  wholeChain: {
    signatures: checkSignatures,
    extendedKeyUsage: checkExtendedKeyUsage,
    nameConstraints: checkChainNameConstraints,
  },
};

/**
 * Verifies a certificate chain: searches for a valid path from the first presented certificate to a trusted one. The
 * other presented certificates may serve as intermediates, in any order. Returns the reason for rejection, or undefined
 * if a path exists.
 */
export function verifyChain(presented: readonly Certificate[], rules: ChainRules): string | undefined {
  const [leaf, ...intermediates] = presented;
  if (!leaf) return "tls: no certificate";
  const search = new ChainSearch(intermediates, rules);
  return checkKeySize(leaf) ?? search.extend([], leaf);
}

class ChainSearch {
  readonly #intermediates: readonly Certificate[];
  readonly #rules: ChainRules;
  #candidateCount = 0;

  constructor(intermediates: readonly Certificate[], rules: ChainRules) {
    this.#intermediates = intermediates;
    this.#rules = rules;
  }

  /**
   * Appends a certificate to a partial chain and searches for its issuers. Returns the reason for rejection, or
   * undefined if the chain can be completed.
   */
  extend(partialChain: readonly Certificate[], last: Certificate): string | undefined {
    const { trusted, checks = CHAIN_CHECKS } = this.#rules;
    const isTrusted = trusted.some(({ x509 }) => x509.raw.equals(last.x509.raw));
    const chain = [...partialChain, last];
    const position = { chain, last, isTrusted, rules: this.#rules };
    const reason = runChecks(checks.perCertificate, position);
    if (reason !== undefined) return reason;
    return isTrusted ? runChecks(checks.wholeChain, position) : this.#searchIssuers(chain, last);
  }

  /** Tries each candidate issuer. If all fail, it returns the first reason, because the intended CA is tried first. */
  #searchIssuers(chain: readonly Certificate[], last: Certificate): string | undefined {
    let firstReason: string | undefined;
    for (const candidate of [...this.#rules.trusted, ...this.#intermediates]) {
      if (candidate.subject !== last.issuer) continue;
      if (++this.#candidateCount > MAX_CANDIDATES) return "x509: too many certificates to choose from";
      if (chain.some((certificate) => hasSameSubjectAndKey(certificate, candidate))) continue;
      const reason = this.extend(chain, candidate);
      if (reason === undefined) return undefined;
      firstReason ??= reason;
    }
    return firstReason ?? "x509: certificate signed by unknown authority";
  }
}

function runChecks(checks: Readonly<Record<string, Check>>, position: ChainPosition): string | undefined {
  for (const check of Object.values(checks)) {
    const reason = check(position);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

/** Checks whether two certificates belong to the same CA. Adding a CA to a chain twice never helps to complete it. */
function hasSameSubjectAndKey(certificate: Certificate, other: Certificate): boolean {
  return certificate.subject === other.subject && certificate.x509.publicKey.equals(other.x509.publicKey);
}

function checkSignature(child: Certificate, issuer: Certificate): string | undefined {
  if (!STRONG_SIGNATURES.some((pattern) => pattern.test(child.signatureAlgorithm))) {
    return "x509: cannot verify signature: insecure algorithm";
  }
  return (
    checkKeySize(issuer) ?? (isSignedBy(child, issuer) ? undefined : "x509: certificate signed by unknown authority")
  );
}

function isSignedBy(child: Certificate, issuer: Certificate): boolean {
  if (verifiedIssuers.get(child) === issuer) return true;
  if (!child.x509.verify(issuer.x509.publicKey)) return false;
  verifiedIssuers.set(child, issuer);
  return true;
}

function checkKeySize({ x509 }: Certificate): string | undefined {
  const { modulusLength = MIN_RSA_BITS } = x509.publicKey.asymmetricKeyDetails ?? {};
  return modulusLength < MIN_RSA_BITS ? `crypto/rsa: ${String(modulusLength)}-bit keys are insecure` : undefined;
}

/** Formats a time without fractional seconds, such as `2026-12-17T22:47:59Z`. */
function formatTime(date: Date): string {
  return date.toISOString().replace(/\.\d+Z$/, "Z");
}

function checkCriticalExtensions({ last }: ChainPosition): string | undefined {
  return last.hasUnhandledCriticalExtension ? "x509: unhandled critical extension" : undefined;
}

function checkValidityPeriod({ last: { x509 }, rules: { nowMs } }: ChainPosition): string | undefined {
  const { validFromDate, validToDate } = x509;
  const isNotYetValid = nowMs < validFromDate.getTime();
  if (!isNotYetValid && nowMs <= validToDate.getTime()) return undefined;
  const limit = isNotYetValid ? `before ${formatTime(validFromDate)}` : `after ${formatTime(validToDate)}`;
  return `x509: certificate has expired or is not yet valid: current time ${formatTime(new Date(nowMs))} is ${limit}`;
}

/**
 * Checks that an issuer is a CA that may sign certificates. A version 3 certificate must state that it is a CA. An
 * older one must be trusted directly.
 */
function checkIsCA({ last, chain, isTrusted }: ChainPosition): string | undefined {
  const isCA = last.isCA ?? (isTrusted && !last.isVersion3);
  if (chain.length === 1 || (isCA && last.maySign)) return undefined;
  return "x509: certificate is not authorized to sign other certificates";
}

function checkPathLength({ last: { maxPathLength = Infinity }, chain }: ChainPosition): string | undefined {
  // Only intermediates count, so the leaf and the last certificate are excluded.
  return chain.length - 2 > maxPathLength ? "x509: too many intermediates for path length constraint" : undefined;
}

/**
 * Verifies the signatures from the trusted certificate downward, so that no key is used before it has been verified
 * itself. An attacker's key could be deliberately slow to use.
 */
function checkSignatures({ chain }: ChainPosition): string | undefined {
  let issuer: Certificate | undefined;
  for (const certificate of chain.toReversed()) {
    const reason = issuer && checkSignature(certificate, issuer);
    if (reason !== undefined) return reason;
    issuer = certificate;
  }
  return undefined;
}

function checkExtendedKeyUsage({ chain, rules }: ChainPosition): string | undefined {
  const allowsPurpose = ({ purposes }: Certificate): boolean =>
    purposes === undefined || purposes.includes(rules.purpose) || purposes.includes(ANY_PURPOSE);
  return chain.every(allowsPurpose) ? undefined : "x509: certificate specifies an incompatible key usage";
}

function checkChainNameConstraints({ chain }: ChainPosition): string | undefined {
  for (const [index, { constraints }] of chain.entries()) {
    if (!constraints) continue;
    for (const descendant of chain.slice(0, index)) {
      const reason = checkNameConstraints(constraints, descendant.names);
      if (reason === undefined) continue;
      return `x509: a root or intermediate certificate is not authorized to sign for this name: ${reason}`;
    }
  }
  return undefined;
}
