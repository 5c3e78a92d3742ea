import type * as order from "../../../../operator/plan/tls/ca-rotation.ts";
import type { Leaf, ClusterCAs, SigningCA } from "../../../../operator/plan/tls/ca-rotation.ts";
import {
  CA_LIFETIME_MS,
  CERTIFICATE_LIFETIME_MS,
  DAY_MS,
  DELIVERY_MS,
  MIN_REMAINING_VALIDITY_MS,
} from "../../../../operator/plan/tls/certificate-lifetime.ts";

/** The decisions under test. */
export type Rules = typeof order;

/** For so long a member that is away, a stale mount or a running program may go on with what a Secret had. */
const AWAY_MS = 89 * DAY_MS;

/** What a Secret has, or had until then. */
interface Copy extends Leaf {
  readonly untilMs: number;
}

/**
 * The Secrets of a cluster. Members are not listed: anybody may hold any of the `stale` copies, which covers every number of
 * members and every order in which they leave, return and read their mounts.
 */
export interface TrustWorld {
  readonly nowMs: number;
  readonly office: ClusterCAs | undefined;
  /** The members' Secret, then those of clients; undefined: deleted. */
  readonly secrets: readonly (Copy | undefined)[];
  readonly stale: readonly Copy[];
  readonly needsHost: boolean;
  /** How many authorities there were. */
  readonly made: number;
  /** Authorities that may have to sign early: the key before them is lost, or about to expire. */
  readonly hurried: readonly string[];
  readonly violation?: string;
}

/** Something that can happen, and the world after it. */
export type Move = readonly [what: string, next: TrustWorld];

/** A cluster whose certificates are new, and whose authority is that old. */
export function firstWorld(ageDays: number): TrustWorld {
  const beginMs = -ageDays * DAY_MS;
  const current = { id: "0", beginMs, endMs: beginMs + CA_LIFETIME_MS, trustedSinceMs: beginMs };
  const leaf = { beginMs: 0, endMs: CERTIFICATE_LIFETIME_MS, trusted: [current], issuers: ["0"], untilMs: Infinity };
  const office = { current, predecessor: undefined };
  return { nowMs: 0, office, secrets: [leaf, leaf], stale: [], needsHost: false, made: 1, hurried: [] };
}

/** What can happen between any two writes. Time that passes while one is due is an operator that is dead, paused or refused. */
export function events(rules: Rules, world: TrustWorld): readonly Move[] {
  const deletions = world.secrets.map((_, at): Move => [
    `Secret ${String(at)} is deleted`,
    replaced(world, at, undefined),
  ]);
  return [
    ["another authority is brought", succeeded(rules, world)],
    ["the authority's key is lost", { ...world, office: undefined }],
    ["the members get a host", { ...world, needsHost: true }],
    // To delete all of them is how a user ends all trust on purpose.
    ...(leavesOf(world).length > 1 ? deletions : []),
    ["ten minutes pass", later(world, DELIVERY_MS)],
    ...[80, 100, 290, 350, 4000].map((days): Move => [`${String(days)} days pass`, later(world, days * DAY_MS)]),
  ];
}

/** The writes that are due. Any may be the next, for the others may be refused. */
export function writes(rules: Rules, world: TrustWorld): readonly Move[] {
  const { office, nowMs } = world;
  if (!office) return [["an authority is made", succeeded(rules, world)]];
  const ofLeaves = world.secrets.flatMap((_, at) => leafWrite(rules, world, office, at));
  if (rules.isAnnouncementComplete(office, leavesOf(world), nowMs)) {
    const current = { ...office.current, trustedSinceMs: nowMs };
    return [["the announcement ends", { ...world, office: { ...office, current } }], ...ofLeaves];
  }
  if (nowMs < rules.caRenewalMs(office.current)) return ofLeaves;
  return [["a successor is made", succeeded(rules, world)], ...ofLeaves];
}

/** Time passes, and nothing is written. */
export function later(world: TrustWorld, ms: number): TrustWorld {
  const nowMs = world.nowMs + ms;
  return { ...world, nowMs, stale: world.stale.filter(({ endMs }) => endMs > nowMs) };
}

/** The Secrets that there are. */
export function leavesOf({ secrets }: TrustWorld): readonly Copy[] {
  return secrets.filter((each) => each !== undefined);
}

/** Whether whoever holds the one accepts the other. */
export function accepts({ trusted }: Leaf, { issuers }: Leaf): boolean {
  return trusted.some(({ id }) => issuers.includes(id));
}

function succeeded(rules: Rules, world: TrustWorld): TrustWorld {
  const { office, nowMs, made, hurried } = world;
  const current = { id: String(made), beginMs: nowMs, endMs: nowMs + CA_LIFETIME_MS, trustedSinceMs: Infinity };
  const predecessor = office && rules.activeSigner(office, nowMs);
  const early = office ? (isEnding(office.predecessor, nowMs) ? [office.current.id] : []) : [current.id];
  return { ...world, office: { current, predecessor }, made: made + 1, hurried: [...hurried, ...early] };
}

function isEnding(signer: SigningCA | undefined, nowMs: number): boolean {
  return signer !== undefined && signer.endMs <= nowMs + MIN_REMAINING_VALIDITY_MS;
}

/** As `certificates/issue-secret` does it, without the cryptography. */
function leafWrite(rules: Rules, world: TrustWorld, office: ClusterCAs, at: number): readonly Move[] {
  const { nowMs } = world;
  const former = world.secrets[at];
  const getsHost = former && at === 0 && world.needsHost && nowMs >= rules.replaceableFromMs(office, former, nowMs);
  const kept = former && !getsHost && nowMs < rules.renewalMs(office, former, nowMs) ? former : undefined;
  if (kept && rules.trustsCurrentCAs(office, kept, nowMs)) return [];
  const leaves = leavesOf(world);
  const trusted = rules.trustBundle(
    office,
    leaves.flatMap((each) => each.trusted),
    leaves,
    nowMs,
  );
  const issuers = [rules.activeSigner(office, nowMs).id];
  const leaf = {
    ...(kept ?? { beginMs: nowMs, endMs: rules.expiryMs(office, nowMs), issuers, untilMs: Infinity }),
    trusted,
  };
  if (leaf.endMs <= nowMs) return [];
  const violation = droppedEarly(world, leaf, former) ?? (kept ? undefined : signedEarly(world, leaf, former));
  const needsHost = world.needsHost && (at !== 0 || kept !== undefined);
  const next = { ...replaced(world, at, leaf), needsHost, ...(violation !== undefined && { violation }) };
  return [[`Secret ${String(at)} is ${kept ? "told" : "signed"}`, next]];
}

function replaced(world: TrustWorld, at: number, leaf: Copy | undefined): TrustWorld {
  const former = world.secrets[at];
  const left = former && former.endMs > world.nowMs ? [{ ...former, untilMs: world.nowMs }] : [];
  return { ...world, secrets: world.secrets.with(at, leaf), stale: [...world.stale, ...left] };
}

function validCopies(world: TrustWorld): readonly Copy[] {
  return [...leavesOf(world), ...world.stale].filter(({ endMs }) => endMs > world.nowMs);
}

function droppedEarly(world: TrustWorld, leaf: Leaf, former: Leaf | undefined): string | undefined {
  const before = former ? [former] : leavesOf(world);
  const isDropped = validCopies(world).some(
    (held) => !accepts(leaf, held) && before.some((each) => accepts(each, held)),
  );
  return isDropped ? "an authority leaves while it is in use" : undefined;
}

/** In a hurry only members that run are waited for, and nobody where the Secret has nothing that could be used meanwhile. */
function signedEarly(world: TrustWorld, leaf: Leaf, former: Leaf | undefined): string | undefined {
  const { nowMs, office, hurried } = world;
  if (leaf.issuers.some((id) => former?.issuers.includes(id))) return undefined;
  const isHurried = isEnding(office?.predecessor, nowMs) || leaf.issuers.some((id) => hurried.includes(id));
  if (isHurried && (!former || former.endMs <= nowMs + DELIVERY_MS)) return undefined;
  const held = validCopies(world).filter(({ untilMs }) => untilMs > nowMs - (isHurried ? DELIVERY_MS : AWAY_MS));
  return held.every((each) => accepts(each, leaf)) ? undefined : "an authority signs before it is trusted";
}
