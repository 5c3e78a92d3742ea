import {
  CERTIFICATE_LIFETIME_MS,
  CLOCK_SKEW_MS,
  DELIVERY_MS,
  INTRODUCTION_MS,
  MIN_REMAINING_VALIDITY_MS,
} from "./certificate-lifetime.ts";

/** When a certificate is valid. */
export interface Validity {
  readonly beginMs: number;
  readonly endMs: number;
}

/** An authority's certificate. */
export interface CACertificate extends Validity {
  readonly id: string;
}

/** An authority whose key the operator has. */
export interface SigningCA extends CACertificate {
  /** Since when all of the cluster's Secrets trust it; Infinity until that is written down. */
  readonly trustedSinceMs: number;
}

/** The cluster's authority, and the one that signed before it unless its key is lost. */
export interface ClusterCAs {
  readonly current: SigningCA;
  readonly predecessor: SigningCA | undefined;
}

/** A Secret with the certificate of a member or a client. */
export interface Leaf extends Validity {
  readonly trusted: readonly CACertificate[];
  /** Ids of those among them that vouch for it: several may share a key. */
  readonly issuers: readonly string[];
}

/** The stage of a CA rotation. */
export type CaRotation = "Announcing" | "Introducing" | "Retiring";

/**
 * Returns the stage of the cluster's CA rotation, or undefined if none is in progress. The stages are, in order:
 * 1. Announcing: the new CA is added to every Secret. This stage ends when the CA is seen there, never on a timer.
 * 2. Introducing: absent members and running applications get time to load the new CA. The previous CA still signs.
 * 3. Retiring: the new CA signs. The previous CA stays trusted until every certificate that it signed has expired.
 */
export function caRotation({ current }: ClusterCAs, leaves: readonly Leaf[], nowMs: number): CaRotation | undefined {
  if (current.trustedSinceMs === Infinity) return "Announcing";
  if (leaves.every(({ trusted }) => trusted.every(({ id }) => id === current.id))) return undefined;
  return nowMs < current.trustedSinceMs + INTRODUCTION_MS ? "Introducing" : "Retiring";
}

/** An authority gets a successor when the certificates that it signs would have to end with it. */
export function caRenewalMs(ca: Validity): number {
  return Math.max(twoThirdsMs(ca), ca.endMs - CERTIFICATE_LIFETIME_MS);
}

/** Whether a Secret trusts whoever signs now, and whoever will. */
export function trustsCurrentCAs(cas: ClusterCAs, { trusted }: Leaf, nowMs: number): boolean {
  return [cas.current, activeSigner(cas, nowMs)].every(({ id }) => trusted.some((ca) => ca.id === id));
}

/** Whether it is time to write down that all Secrets trust the new authority. */
export function isAnnouncementComplete(cas: ClusterCAs, leaves: readonly Leaf[], nowMs: number): boolean {
  return cas.current.trustedSinceMs === Infinity && leaves.every((leaf) => trustsCurrentCAs(cas, leaf, nowMs));
}

/** Who signs now. A certificate may be needed any day, and running programs trust only what they read when they started. */
export function activeSigner({ current, predecessor }: ClusterCAs, nowMs: number): SigningCA {
  const isIntroduced = nowMs >= current.trustedSinceMs + INTRODUCTION_MS;
  return !isIntroduced && predecessor && predecessor.endMs > nowMs + MIN_REMAINING_VALIDITY_MS ? predecessor : current;
}

/** Whether all who take this certificate take one that is signed now, programs that have run for months among them. */
export function canReissueSafely(cas: ClusterCAs, { issuers }: Leaf, nowMs: number): boolean {
  const { id, trustedSinceMs } = activeSigner(cas, nowMs);
  return issuers.includes(id) || nowMs >= trustedSinceMs + INTRODUCTION_MS;
}

/** From when members would accept a new certificate in this one's place. It is in the future only if no predecessor can sign. */
export function replaceableFromMs(cas: ClusterCAs, { issuers }: Leaf, nowMs: number): number {
  const { id, trustedSinceMs } = activeSigner(cas, nowMs);
  // Whoever was told of the current authority was told of the signer too.
  return issuers.includes(id) ? -Infinity : Math.min(trustedSinceMs, cas.current.trustedSinceMs) + DELIVERY_MS;
}

/** A certificate is renewed after two thirds of its life. It waits for a new authority, but never until it expires. */
export function renewalMs(cas: ClusterCAs | undefined, leaf: Leaf, nowMs: number): number {
  if (!cas) return twoThirdsMs(leaf);
  const { id, trustedSinceMs } = cas.current;
  const introducedMs = leaf.issuers.includes(id) ? -Infinity : trustedSinceMs + INTRODUCTION_MS;
  return Math.max(
    twoThirdsMs(leaf),
    Math.min(introducedMs, leaf.endMs - MIN_REMAINING_VALIDITY_MS),
    Math.min(replaceableFromMs(cas, leaf, nowMs), leaf.endMs - DELIVERY_MS),
  );
}

/** When a certificate that is signed now ends. What a predecessor signs must not outlast the trust in it. */
export function expiryMs(cas: ClusterCAs, nowMs: number): number {
  const signer = activeSigner(cas, nowMs);
  const fromMs = signer === cas.current ? nowMs : Math.min(nowMs, cas.current.trustedSinceMs);
  return Math.min(fromMs + CERTIFICATE_LIFETIME_MS, signer.endMs);
}

/**
 * Whom a Secret that is written now trusts. Of the `known` authorities a former one stays until all that it signed has expired,
 * for programs keep what they have read, and in any case while one of `shown` is of it.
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
  const all = [cas.current, ...inUse, activeSigner(cas, nowMs)];
  return all.filter(({ id }, index) => all.findIndex((ca) => ca.id === id) === index);
}

function twoThirdsMs({ beginMs, endMs }: Validity): number {
  return beginMs + ((endMs - beginMs) * 2) / 3;
}
