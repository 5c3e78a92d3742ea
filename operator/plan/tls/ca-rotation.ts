import {
  CERTIFICATE_LIFETIME_MS,
  CLOCK_SKEW_MS,
  SECRET_DELIVERY_MS,
  CA_INTRODUCTION_MS,
  MIN_REMAINING_VALIDITY_MS,
} from "./certificate-lifetime.ts";

/** The validity period of a certificate. */
export interface Validity {
  readonly beginMs: number;
  readonly endMs: number;
}

/** A CA certificate. */
export interface CACertificate extends Validity {
  readonly id: string;
}

/** A CA whose private key the operator has. */
export interface SigningCA extends CACertificate {
  /** The time since which all of the cluster's Secrets trust this CA. Infinity until that is recorded. */
  readonly trustedSinceMs: number;
}

/** The cluster's current CA, and the previous one unless its key is lost. */
export interface ClusterCAs {
  readonly current: SigningCA;
  readonly predecessor: SigningCA | undefined;
  /** The CAs of the clients of an etcd that the cluster has taken over. They are trusted until the next rotation. */
  readonly inherited?: readonly CACertificate[];
  /** The CAs that a provided CA has replaced, according to its Secret. The cluster may never have had them. */
  readonly previous?: readonly CACertificate[];
}

/** A Secret with the certificate of a member or a client. */
export interface Leaf extends Validity {
  readonly trusted: readonly CACertificate[];
  /** The IDs of the trusted CAs that verify this certificate. There can be several, because CAs may share a key. */
  readonly issuers: readonly string[];
}

/** The stage of a CA rotation. */
export type CaRotation = "Announcing" | "Introducing" | "Retiring";

/**
 * Returns the stage of the cluster's CA rotation, or undefined if none is in progress. The stages are, in order:
 * 1. Announcing: the new CA is added to every Secret. This stage ends when the CA is seen there, never on a timer.
 * 2. Introducing: members that are down and running applications get time to load the new CA. The previous CA still
 *    signs.
 * 3. Retiring: the new CA signs. The previous CA stays trusted until every certificate that it signed has expired.
 */
export function caRotation(cas: ClusterCAs, leaves: readonly Leaf[], nowMs: number): CaRotation | undefined {
  const { current, inherited = [] } = cas;
  if (current.trustedSinceMs === Infinity) return "Announcing";
  const lasting = new Set([current, ...inherited].map(({ id }) => id));
  if (leaves.every(({ trusted }) => trusted.every(({ id }) => lasting.has(id)))) return undefined;
  return nowMs < current.trustedSinceMs + CA_INTRODUCTION_MS ? "Introducing" : "Retiring";
}

/**
 * Returns the time at which a CA is replaced. That is when less than one certificate lifetime remains until the CA
 * expires, but not before two thirds of the CA's own lifetime have passed.
 */
export function caRenewalMs(ca: Validity): number {
  return Math.max(twoThirdsMs(ca), ca.endMs - CERTIFICATE_LIFETIME_MS);
}

/** Checks whether a Secret trusts the CA that signs now, the one that will sign next, and the inherited and previous ones. */
export function trustsCurrentCAs(cas: ClusterCAs, { trusted }: Leaf, nowMs: number): boolean {
  const needed = [cas.current, activeSigner(cas, nowMs), ...additionalCAs(cas, nowMs)];
  return needed.every(({ id }) => trusted.some((ca) => ca.id === id));
}

/** Checks whether it is time to record that all Secrets trust the new CA. */
export function isAnnouncementComplete(cas: ClusterCAs, leaves: readonly Leaf[], nowMs: number): boolean {
  return cas.current.trustedSinceMs === Infinity && leaves.every((leaf) => trustsCurrentCAs(cas, leaf, nowMs));
}

/**
 * Returns the CA that signs certificates now. The previous CA signs while the new one is being introduced, because a
 * certificate may be needed at any time, and running programs trust only the CAs that they loaded at startup.
 */
export function activeSigner({ current, predecessor }: ClusterCAs, nowMs: number): SigningCA {
  const isIntroduced = nowMs >= current.trustedSinceMs + CA_INTRODUCTION_MS;
  return !isIntroduced && predecessor && predecessor.endMs > nowMs + MIN_REMAINING_VALIDITY_MS ? predecessor : current;
}

/**
 * Checks whether every program that accepts this certificate would also accept one that is signed now, including
 * programs that have been running for months.
 */
export function canReissueSafely(cas: ClusterCAs, { issuers }: Leaf, nowMs: number): boolean {
  const { id, trustedSinceMs } = activeSigner(cas, nowMs);
  return issuers.includes(id) || nowMs >= trustedSinceMs + CA_INTRODUCTION_MS;
}

/**
 * Returns the time from which members would accept a replacement for this certificate. It is in the future only if no
 * previous CA can sign.
 */
export function replaceableFromMs(cas: ClusterCAs, { issuers }: Leaf, nowMs: number): number {
  const { id, trustedSinceMs } = activeSigner(cas, nowMs);
  // Any Secret that trusts the current CA also trusts the signing CA, so the earlier of the two times applies.
  return issuers.includes(id) ? -Infinity : Math.min(trustedSinceMs, cas.current.trustedSinceMs) + SECRET_DELIVERY_MS;
}

/**
 * Returns the time at which a certificate is renewed, normally after two thirds of its lifetime. The renewal is
 * postponed while a new CA is being introduced, but always happens before the certificate expires.
 */
export function renewalMs(cas: ClusterCAs | undefined, leaf: Leaf, nowMs: number): number {
  if (!cas) return twoThirdsMs(leaf);
  const { id, trustedSinceMs } = cas.current;
  const introducedMs = leaf.issuers.includes(id) ? -Infinity : trustedSinceMs + CA_INTRODUCTION_MS;
  return Math.max(
    twoThirdsMs(leaf),
    Math.min(introducedMs, leaf.endMs - MIN_REMAINING_VALIDITY_MS),
    Math.min(replaceableFromMs(cas, leaf, nowMs), leaf.endMs - SECRET_DELIVERY_MS),
  );
}

/**
 * Returns the expiry time for a certificate that is signed now. A certificate from the previous CA must expire before
 * that CA stops being trusted.
 */
export function expiryMs(cas: ClusterCAs, nowMs: number): number {
  const signer = activeSigner(cas, nowMs);
  const fromMs = signer === cas.current ? nowMs : Math.min(nowMs, cas.current.trustedSinceMs);
  return Math.min(fromMs + CERTIFICATE_LIFETIME_MS, signer.endMs);
}

/**
 * Returns the CAs that a Secret written now should trust. A former CA in `knownCAs` stays until every certificate that
 * it signed has expired, because programs keep the certificates that they have loaded. It also stays while it is the
 * issuer of one of `activeLeaves`.
 */
export function trustBundle(
  cas: ClusterCAs,
  knownCAs: readonly CACertificate[],
  activeLeaves: readonly Leaf[],
  nowMs: number,
): readonly CACertificate[] {
  const mayStillBeLoaded = nowMs < cas.current.trustedSinceMs + CERTIFICATE_LIFETIME_MS + 2 * CLOCK_SKEW_MS;
  const inUse = knownCAs.filter(
    ({ id, endMs }) => endMs > nowMs && (mayStillBeLoaded || activeLeaves.some(({ issuers }) => issuers.includes(id))),
  );
  const all = [cas.current, ...inUse, activeSigner(cas, nowMs), ...additionalCAs(cas, nowMs)];
  return all.filter(({ id }, index) => all.findIndex((ca) => ca.id === id) === index);
}

/** Returns the trusted CAs that never sign here. A previous one counts until the certificates from it have expired. */
function additionalCAs(
  { current, inherited = [], previous = [] }: ClusterCAs,
  nowMs: number,
): readonly CACertificate[] {
  const mayBeInUse = nowMs < current.trustedSinceMs + CERTIFICATE_LIFETIME_MS + 2 * CLOCK_SKEW_MS;
  return [...inherited, ...previous.filter(({ endMs }) => mayBeInUse && endMs > nowMs)];
}

function twoThirdsMs({ beginMs, endMs }: Validity): number {
  return beginMs + ((endMs - beginMs) * 2) / 3;
}
