import type * as rotation from "#/operator/plan/tls/ca-rotation.ts";
import type { Leaf, ClusterCAs, SigningCA } from "#/operator/plan/tls/ca-rotation.ts";
import {
  CA_LIFETIME_MS,
  CERTIFICATE_LIFETIME_MS,
  DAY_MS,
  SECRET_DELIVERY_MS,
  MIN_REMAINING_VALIDITY_MS,
} from "#/operator/plan/tls/certificate-lifetime.ts";

/** The CA rotation rules under test. */
export type Rules = typeof rotation;

/** How long an offline member, a stale mount or a running application may keep using the old contents of a Secret. */
const MAX_STALE_MS = 89 * DAY_MS;

/** The contents of a Secret, which were current until `replacedMs`. */
interface SecretVersion extends Leaf {
  readonly replacedMs: number;
}

/**
 * The Secrets of a cluster. Members are not modeled individually. Instead, any of the `stale` versions may still be in
 * use, which covers every number of members and every order in which they go offline, return and read their mounts.
 */
export interface TrustWorld {
  readonly nowMs: number;
  readonly cas: ClusterCAs | undefined;
  /** The members' Secret, followed by the clients' Secrets. A deleted Secret is undefined. */
  readonly secrets: readonly (SecretVersion | undefined)[];
  /** Replaced or deleted versions of the Secrets whose certificates have not expired yet. */
  readonly stale: readonly SecretVersion[];
  /** Whether the members have a new host name that their certificate does not include yet. */
  readonly needsHost: boolean;
  /** The number of CAs created so far. */
  readonly caCount: number;
  /**
   * IDs of the CAs that may have to sign early, because their predecessor's key is lost or the predecessor is about to
   * expire.
   */
  readonly urgentCAs: readonly string[];
  readonly violation?: string;
}

/** An event or a write, and the state that results from it. */
export type Transition = readonly [label: string, next: TrustWorld];

/** Returns a cluster with new certificates and a CA that is `ageDays` old. */
export function initialWorld(ageDays: number): TrustWorld {
  const beginMs = -ageDays * DAY_MS;
  const current = { id: "0", beginMs, endMs: beginMs + CA_LIFETIME_MS, trustedSinceMs: beginMs };
  const leaf = { beginMs: 0, endMs: CERTIFICATE_LIFETIME_MS, trusted: [current], issuers: ["0"], replacedMs: Infinity };
  const cas = { current, predecessor: undefined };
  return { nowMs: 0, cas, secrets: [leaf, leaf], stale: [], needsHost: false, caCount: 1, urgentCAs: [] };
}

/**
 * Returns the events that can occur between any two writes. Time that passes while a write is due models an operator
 * that is down or paused, or whose writes are rejected.
 */
export function possibleEvents(rules: Rules, world: TrustWorld): readonly Transition[] {
  const deletions = world.secrets.map((_, index): Transition => [
    `Secret ${String(index)} is deleted`,
    withSecret(world, index, undefined),
  ]);
  return [
    ["the user provides another CA", withNewCA(rules, world)],
    ["the CA's key is lost", { ...world, cas: undefined }],
    ["the members get a new host name", { ...world, needsHost: true }],
    // The last Secret is never deleted, because deleting all of them is how a user deliberately revokes all trust.
    ...(existingSecrets(world).length > 1 ? deletions : []),
    ["ten minutes pass", advanceTime(world, SECRET_DELIVERY_MS)],
    ...[80, 100, 290, 350, 4000].map((days): Transition => [
      `${String(days)} days pass`,
      advanceTime(world, days * DAY_MS),
    ]),
  ];
}

/** Returns the writes that are due. Any of them can be next, because the API server may reject the others. */
export function pendingWrites(rules: Rules, world: TrustWorld): readonly Transition[] {
  const { cas, nowMs } = world;
  if (!cas) return [["a CA is created", withNewCA(rules, world)]];
  const secretWrites = world.secrets.flatMap((_, index) => pendingSecretWrite(rules, world, cas, index));
  if (rules.isAnnouncementComplete(cas, existingSecrets(world), nowMs)) {
    const current = { ...cas.current, trustedSinceMs: nowMs };
    return [["the announcement completes", { ...world, cas: { ...cas, current } }], ...secretWrites];
  }
  if (nowMs < rules.caRenewalMs(cas.current)) return secretWrites;
  return [["a successor CA is created", withNewCA(rules, world)], ...secretWrites];
}

/** Advances the time without any writes. */
export function advanceTime(world: TrustWorld, ms: number): TrustWorld {
  const nowMs = world.nowMs + ms;
  return { ...world, nowMs, stale: world.stale.filter(({ endMs }) => endMs > nowMs) };
}

/** Returns the Secrets that have not been deleted. */
export function existingSecrets({ secrets }: TrustWorld): readonly SecretVersion[] {
  return secrets.filter((secret) => secret !== undefined);
}

/** Checks whether the holder of the first Secret trusts the certificate in the second. */
export function trustsCertificate({ trusted }: Leaf, { issuers }: Leaf): boolean {
  return trusted.some(({ id }) => issuers.includes(id));
}

function withNewCA(rules: Rules, world: TrustWorld): TrustWorld {
  const { cas, nowMs, caCount, urgentCAs } = world;
  const current = { id: String(caCount), beginMs: nowMs, endMs: nowMs + CA_LIFETIME_MS, trustedSinceMs: Infinity };
  const predecessor = cas && rules.activeSigner(cas, nowMs);
  const newlyUrgent = cas ? (isExpiring(cas.predecessor, nowMs) ? [cas.current.id] : []) : [current.id];
  return { ...world, cas: { current, predecessor }, caCount: caCount + 1, urgentCAs: [...urgentCAs, ...newlyUrgent] };
}

function isExpiring(signer: SigningCA | undefined, nowMs: number): boolean {
  return signer !== undefined && signer.endMs <= nowMs + MIN_REMAINING_VALIDITY_MS;
}

/**
 * Returns the write that is due for one Secret, or an empty list. Models `certificates/issue-secret` without the
 * cryptography.
 */
function pendingSecretWrite(rules: Rules, world: TrustWorld, cas: ClusterCAs, index: number): readonly Transition[] {
  const { nowMs } = world;
  const former = world.secrets[index];
  const getsHost = former && index === 0 && world.needsHost && nowMs >= rules.replaceableFromMs(cas, former, nowMs);
  const reused = former && !getsHost && nowMs < rules.renewalMs(cas, former, nowMs) ? former : undefined;
  if (reused && rules.trustsCurrentCAs(cas, reused, nowMs)) return [];
  const leaves = existingSecrets(world);
  const trusted = rules.trustBundle(
    cas,
    leaves.flatMap((secret) => secret.trusted),
    leaves,
    nowMs,
  );
  const issuers = [rules.activeSigner(cas, nowMs).id];
  const leaf = {
    ...(reused ?? { beginMs: nowMs, endMs: rules.expiryMs(cas, nowMs), issuers, replacedMs: Infinity }),
    trusted,
  };
  if (leaf.endMs <= nowMs) return [];
  const violation =
    checkDroppedCA(world, leaf, former) ?? (reused ? undefined : checkEarlySigning(world, leaf, former));
  const needsHost = world.needsHost && (index !== 0 || reused !== undefined);
  const next = { ...withSecret(world, index, leaf), needsHost, ...(violation !== undefined && { violation }) };
  return [[`Secret ${String(index)} is ${reused ? "given the current CAs" : "signed"}`, next]];
}

function withSecret(world: TrustWorld, index: number, leaf: SecretVersion | undefined): TrustWorld {
  const former = world.secrets[index];
  const outdated = former && former.endMs > world.nowMs ? [{ ...former, replacedMs: world.nowMs }] : [];
  return { ...world, secrets: world.secrets.with(index, leaf), stale: [...world.stale, ...outdated] };
}

function validVersions(world: TrustWorld): readonly SecretVersion[] {
  return [...existingSecrets(world), ...world.stale].filter(({ endMs }) => endMs > world.nowMs);
}

function checkDroppedCA(world: TrustWorld, leaf: Leaf, former: Leaf | undefined): string | undefined {
  const previousSecrets = former ? [former] : existingSecrets(world);
  const isDropped = validVersions(world).some(
    (version) =>
      !trustsCertificate(leaf, version) && previousSecrets.some((secret) => trustsCertificate(secret, version)),
  );
  return isDropped ? "an authority leaves while it is in use" : undefined;
}

/**
 * Returns a violation if a new CA signs before every Secret version that may be in use trusts that CA. An urgent
 * rotation has to wait only for running members. It does not have to wait at all if the Secret has no certificate that
 * can be used in the meantime.
 */
function checkEarlySigning(world: TrustWorld, leaf: Leaf, former: Leaf | undefined): string | undefined {
  const { nowMs, cas, urgentCAs } = world;
  if (leaf.issuers.some((id) => former?.issuers.includes(id))) return undefined;
  const isUrgent = isExpiring(cas?.predecessor, nowMs) || leaf.issuers.some((id) => urgentCAs.includes(id));
  if (isUrgent && (!former || former.endMs <= nowMs + SECRET_DELIVERY_MS)) return undefined;
  const inUse = validVersions(world).filter(
    ({ replacedMs }) => replacedMs > nowMs - (isUrgent ? SECRET_DELIVERY_MS : MAX_STALE_MS),
  );
  return inUse.every((secret) => trustsCertificate(secret, leaf))
    ? undefined
    : "an authority signs before it is trusted";
}
