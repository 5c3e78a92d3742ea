import { must } from "../../lib/base/assert.ts";
import { bytesOf } from "../../lib/base/byte-string.ts";
import type { ByteString } from "../../lib/base/byte-string.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { sortInSlices } from "../../lib/base/sort-in-slices.ts";
import { IdMap } from "../../lib/base/id-map.ts";
import { keyUnits, Pace } from "../../lib/base/pace.ts";
import type { SizeAccounting } from "../../storage/backend/size-accounting.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";
import { ExpiryQueue } from "./expiry-queue.ts";
import { LeasePermissionCache } from "./lease-permission-cache.ts";
import { LeaseMemory } from "./lease-memory.ts";
import { decodeLease, encodeLease, leaseKey } from "./lease-record.ts";
import type { LeaseRecord } from "./lease-record.ts";
import { ExpirySpreader } from "./expiry-spreader.ts";

/** etcd's limit on a lease's TTL. */
export const MAX_TTL_SECONDS = 9_000_000_000;
/** The time after which an expired lease that has not been revoked is reported again. */
const REVOKE_RETRY_MS = 3000;
/** The interval at which the remaining TTL of a long lease is checkpointed. */
const CHECKPOINT_INTERVAL_MS = 5 * 60 * 1000;
/** The number of existing leases whose expiry a new primary schedules in one time slice. */
const SLICE_LEASES = 1000;

interface Lease {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  remainingTtlSeconds: number;
  /**
   * The expiry time on the lease clock (see `#pausedMs`). It is valid only while the lease is scheduled, so read it
   * through `#expiryMs`.
   */
  expiryMs: number;
  expiryPosition: number;
  checkpointPosition: number;
  /** The attached keys. Undefined until the first key is attached. */
  keys: LargeMap<true> | undefined;
  /** Created by the first permission check. */
  permissionCache: LeasePermissionCache | undefined;
}

/** The result of a keep-alive. */
export type LeaseRenewalResult =
  /**
   * The lease was renewed. If `hadCheckpoint` is true, the caller must propose a checkpoint of 0 to clear the saved
   * remaining TTL.
   */
  | { readonly kind: "renewed"; readonly ttlSeconds: number; readonly hadCheckpoint: boolean }
  /** The lease has expired but is not revoked yet. The caller should wait for the revocation or for a new leader. */
  | { readonly kind: "expired" }
  | { readonly kind: "unknown" }
  | { readonly kind: "not-primary" };

/** A checkpoint records the remaining TTL of a lease, so that a new leader does not restart the full TTL. */
export type Checkpoint = Pick<LeaseRecord, "id" | "remainingTtlSeconds">;

export interface LessorOptions {
  readonly buffer: WriteBuffer;
  readonly sizes: SizeAccounting;
  readonly minTtlSeconds: number;
  /** Whether checkpoints are written to the store, so that they survive a restart. */
  readonly persistCheckpoints: boolean;
}

/**
 * Manages leases and their attached keys. Grants, revocations and attachments are replicated through the log. Only the
 * primary, which is the leader's lessor, decides when a lease expires. Times are milliseconds on a monotonic clock.
 */
export class Lessor {
  readonly memory = new LeaseMemory();
  /** Called when a lease has been revoked or has expired. It must not throw. */
  onRevoked: ((id: LeaseId) => void) | undefined;
  readonly #options: LessorOptions;
  readonly #leases = new IdMap<Lease>();
  /** The lease of each key. It includes keys whose lease does not exist, which a restored snapshot may contain. */
  readonly #leaseByKey = new LargeMap<LeaseId>();
  /** The lowest and the highest key that has been attached since none was. */
  #lowestKey: ByteString = "";
  #highestKey: ByteString = "";
  readonly #expiries = new ExpiryQueue<"expiryPosition", Lease>("expiryPosition");
  readonly #checkpoints = new ExpiryQueue<"checkpointPosition", Lease>("checkpointPosition");
  /** The leases whose checkpoint is on its way through the log. */
  #pendingCheckpoints = new IdMap<true>();
  #spreader = new ExpirySpreader(0);
  #promotedMs = 0;
  /** The end of the extra time that the leases from before the promotion received. */
  #extensionEndMs = 0;
  /**
   * The total time for which the lease clock has been stopped. Expiry times use the lease clock, which is the monotonic
   * clock minus this value. It is stopped for periods in which the primary cannot receive renewals.
   */
  #pausedMs = 0;
  #isPrimary = false;
  #isChanging = false;

  constructor(options: LessorOptions) {
    this.#options = options;
  }

  get isPrimary(): boolean {
    return this.#isPrimary;
  }

  /** Whether a large write is partly applied. The attached keys then reflect neither the old state nor the new one. */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  get leaseCount(): number {
    return this.#leases.size;
  }

  /** Loads a row of the `lease` bucket. */
  load(row: Uint8Array): void {
    const { id, ttlSeconds, remainingTtlSeconds } = decodeLease(row);
    const lease = newLease(id, Math.max(ttlSeconds, this.#options.minTtlSeconds), remainingTtlSeconds);
    this.#add(lease);
    this.#options.sizes.addRows(rowBytes(lease));
  }

  /**
   * Grants a lease. A TTL below the minimum is raised to it. Fails with `lease-not-found` (for ID 0),
   * `lease-ttl-too-large` or `lease-exist`.
   */
  grant(id: LeaseId, ttlSeconds: number, nowMs: number): LeaseRecord {
    if (id === 0n) throw new DomainError("lease-not-found");
    if (ttlSeconds > MAX_TTL_SECONDS) throw new DomainError("lease-ttl-too-large");
    if (this.#leases.has(id)) throw new DomainError("lease-exist");
    const lease = newLease(id, Math.max(ttlSeconds, this.#options.minTtlSeconds), 0);
    // Steps that may fail come first, so that an entry that cannot be applied changes nothing.
    const [row, size] = [encodeLease(lease), rowBytes(lease)];
    this.#add(lease);
    if (this.#isPrimary) {
      this.#restartTtl(lease, nowMs);
      this.#checkpoints.schedule(lease, nowMs + CHECKPOINT_INTERVAL_MS);
    }
    this.#options.buffer.put("lease", leaseKey(id), row);
    this.#options.sizes.addRows(size);
    return lease;
  }

  /**
   * Removes a lease. The caller deletes its keys first, and any key that is still attached is detached. Fails with
   * `lease-not-found`.
   */
  revoke(id: LeaseId): void {
    const lease = this.#requireLease(id);
    for (const key of this.attachedKeys(id)) this.detach(key);
    if (lease.keys) this.memory.countKeySet(-1);
    this.memory.countLease(-1);
    this.#leases.delete(id);
    this.#expiries.remove(lease);
    this.#checkpoints.remove(lease);
    this.#pendingCheckpoints.delete(id);
    this.#options.buffer.delete("lease", leaseKey(id));
    this.#options.sizes.removeRow(rowBytes(lease));
    this.onRevoked?.(id);
  }

  /**
   * Applies checkpoints from the log, which hold the remaining TTLs that the primary reported. As etcd does, stops at
   * the first lease that does not exist, and returns false in that case.
   */
  applyCheckpoints(checkpoints: readonly Checkpoint[], nowMs: number): boolean {
    const { buffer, persistCheckpoints } = this.#options;
    const updates: { readonly lease: Lease; readonly remainingTtlSeconds: number; readonly row: Uint8Array }[] = [];
    for (const { id, remainingTtlSeconds } of checkpoints) {
      const lease = this.#leases.get(id);
      if (!lease) break;
      updates.push({ lease, remainingTtlSeconds, row: encodeLease({ ...lease, remainingTtlSeconds }) });
    }
    // As in `grant`, nothing can fail after this point.
    for (const { lease, remainingTtlSeconds, row } of updates) {
      if (persistCheckpoints) buffer.put("lease", leaseKey(lease.id), row);
      if (this.#isPrimary) {
        this.#scheduleInherited(lease);
        this.#checkpoints.schedule(lease, nowMs + CHECKPOINT_INTERVAL_MS);
      }
      lease.remainingTtlSeconds = remainingTtlSeconds;
    }
    for (const { id, remainingTtlSeconds } of checkpoints)
      if (remainingTtlSeconds > 0) this.#pendingCheckpoints.delete(id);
    return updates.length === checkpoints.length;
  }

  lookup(id: LeaseId): LeaseRecord | undefined {
    return this.#leases.get(id);
  }

  /** Returns the ID of a key's lease, or 0n if it has none. */
  leaseOf(key: ByteString): LeaseId {
    return this.#leaseByKey.get(key) ?? 0n;
  }

  /** Returns false only if no key in [from, to) has a lease. */
  mayHaveKeysIn(from: ByteString, to: ByteString | undefined): boolean {
    return this.#leaseByKey.size > 0 && from <= this.#highestKey && (to === undefined || this.#lowestKey < to);
  }

  /** Returns the attached keys, in no particular order. */
  attachedKeys(id: LeaseId): readonly ByteString[] {
    return [...(this.#leases.get(id)?.keys?.keys() ?? [])];
  }

  /**
   * Returns the attached keys as bytes. As in etcd, they are not sorted, because sorting hundreds of thousands of keys
   * would delay all other requests.
   */
  *keysOf(id: LeaseId): Slices<readonly Uint8Array[]> {
    const keys: Uint8Array[] = [];
    const pace = new Pace();
    for (const name of this.attachedKeys(id)) {
      keys.push(bytesOf(name));
      if (pace.shouldYield(keyUnits(name.length))) yield;
    }
    return keys;
  }

  keyCountOf(id: LeaseId): number {
    return this.#leases.get(id)?.keys?.size ?? 0;
  }

  /**
   * Runs `check` on a lease's keys, and propagates its error. A key that passes is checked only once per `cacheKey`
   * (see `LeasePermissionCache`).
   */
  checkKeys(id: LeaseId, cacheKey: string, check: (key: ByteString) => void): void {
    const lease = this.#leases.get(id);
    if (!lease?.keys) return;
    lease.permissionCache ??= new LeasePermissionCache();
    lease.permissionCache.check(lease.keys, cacheKey, check);
  }

  /**
   * Attaches a key to a lease, and detaches it from its previous lease. If the lease does not exist, the attachment is
   * still recorded, but the key never expires.
   */
  attach(key: ByteString, id: LeaseId): void {
    this.detach(key);
    if (this.#leaseByKey.size === 0 || key < this.#lowestKey) this.#lowestKey = key;
    if (this.#leaseByKey.size === 0 || key > this.#highestKey) this.#highestKey = key;
    this.#leaseByKey.set(key, id);
    const lease = this.#leases.get(id);
    this.memory.countKey(1, key.length);
    if (!lease) return;
    if (!lease.keys) this.memory.countKeySet(1);
    (lease.keys ??= new LargeMap()).set(key, true);
    lease.permissionCache?.onAttached(key);
  }

  detach(key: ByteString): void {
    // If no key has a lease, skip the lookup to avoid hashing the key.
    const id = this.#leaseByKey.size === 0 ? undefined : this.#leaseByKey.get(key);
    if (id === undefined) return;
    this.#leaseByKey.delete(key);
    this.#leases.get(id)?.keys?.delete(key);
    this.memory.countKey(-1, key.length);
  }

  /** Runs work that attaches and detaches keys over several time slices. `isChanging` is true until it finishes. */
  *updateInSlices(work: Slices<void>): Slices<void> {
    this.#isChanging = true;
    yield* work;
    this.#isChanging = false;
  }

  /**
   * Makes this member the primary. The TTL of every lease restarts, and is extended by `extendMs` to allow for the
   * election. A lease cannot expire until it is scheduled, so the caller must call `scheduleSlice` for as long as
   * `hasUnscheduled` is true.
   */
  promote(nowMs: number, extendMs: number): void {
    this.demote();
    this.#isPrimary = true;
    this.#promotedMs = nowMs;
    this.#pausedMs = 0;
    this.#extensionEndMs = nowMs + extendMs;
    this.#spreader = new ExpirySpreader(this.#extensionEndMs);
    this.scheduleSlice();
  }

  get hasUnscheduled(): boolean {
    return this.#isPrimary && this.#expiries.nextUnscheduled !== undefined;
  }

  /** Schedules the expiry of up to `SLICE_LEASES` leases that existed when this member became the primary. */
  scheduleSlice(): void {
    for (let i = 0; i < SLICE_LEASES && this.hasUnscheduled; i++)
      this.#scheduleInherited(must(this.#expiries.nextUnscheduled));
  }

  /** Stops acting as the primary. No lease expires on this member afterwards. */
  demote(): void {
    this.#isPrimary = false;
    this.#expiries.unscheduleAll();
    this.#checkpoints.unscheduleAll();
    this.#pendingCheckpoints = new IdMap();
  }

  /** Postpones all expiries by `byMs`, a period in which the primary could not receive renewals. */
  postpone(byMs: number): void {
    this.#pausedMs += byMs;
  }

  renew(id: LeaseId, nowMs: number): LeaseRenewalResult {
    if (!this.#isPrimary) return { kind: "not-primary" };
    const lease = this.#leases.get(id);
    if (!lease) return { kind: "unknown" };
    const expiryMs = this.#expiryMs(lease);
    if (expiryMs <= nowMs) return { kind: "expired" };
    // A renewal keeps the extension from the promotion. Until the extension ends, the previous leader may not have
    // stepped down, and may still acknowledge later renewals.
    this.#restartTtl(lease, Math.max(nowMs, Math.min(expiryMs - lease.ttlSeconds * 1000, this.#extensionEndMs)));
    const hadCheckpoint = lease.remainingTtlSeconds > 0 || this.#pendingCheckpoints.has(id);
    return { kind: "renewed", ttlSeconds: lease.ttlSeconds, hadCheckpoint };
  }

  /**
   * Returns the time until a lease expires, 0 if it has expired, or undefined if it does not exist. A member that is
   * not the primary returns the checkpointed TTL, or else the full TTL.
   */
  remainingMs(id: LeaseId, nowMs: number): number | undefined {
    const lease = this.#leases.get(id);
    if (!lease) return undefined;
    return this.#isPrimary ? Math.max(0, this.#expiryMs(lease) - nowMs) : effectiveTtlSeconds(lease) * 1000;
  }

  /**
   * Returns the expired leases to revoke, earliest first. Each is returned again every few seconds until it is revoked.
   * Its revocation may commit at any time, so it stays expired until the next promotion, even after `postpone`.
   */
  expired(nowMs: number, limit: number): readonly LeaseId[] {
    const due = this.#expiries.takeDue(nowMs - this.#pausedMs, limit, REVOKE_RETRY_MS);
    for (const lease of due) lease.expiryMs = -Infinity;
    return due.map(({ id }) => id);
  }

  /** Returns the checkpoints of long leases that are due to be written to the log. */
  checkpoints(nowMs: number, limit: number): readonly Checkpoint[] {
    const due = this.#checkpoints
      .takeDue(nowMs, limit, CHECKPOINT_INTERVAL_MS)
      .map((lease) => ({ lease, left: Math.ceil((this.#expiryMs(lease) - nowMs) / 1000) }))
      .filter(({ lease, left: remainingSeconds }) => remainingSeconds > 0 && remainingSeconds < lease.ttlSeconds)
      .map(({ lease, left: remainingSeconds }) => ({ id: lease.id, remainingTtlSeconds: remainingSeconds }));
    for (const { id } of due) this.#pendingCheckpoints.set(id, true);
    return due;
  }

  /** Returns all leases, earliest expiry first. A member that is not the primary sorts them by ID. */
  *list(): Slices<readonly LeaseRecord[]> {
    const byExpiry = (a: Lease, b: Lease): number => (this.#isPrimary ? a.expiryMs - b.expiryMs : 0);
    for (; this.hasUnscheduled; yield) this.scheduleSlice();
    return yield* sortInSlices(this.#expiries.items.slice(), (a, b) => byExpiry(a, b) || Number(a.id - b.id));
  }

  #add(lease: Lease): void {
    this.#leases.set(lease.id, lease);
    this.memory.countLease(1);
    this.#expiries.add(lease);
    this.#checkpoints.add(lease);
  }

  /** Returns a lease's expiry time on the monotonic clock. Only the primary may call it. */
  #expiryMs(lease: Lease): number {
    this.#scheduleInherited(lease);
    return lease.expiryMs + this.#pausedMs;
  }

  /**
   * Schedules the expiry and the first checkpoint of a lease that existed when this member became the primary. Does
   * nothing if the lease is already scheduled.
   */
  #scheduleInherited(lease: Lease): void {
    if (this.#expiries.isScheduled(lease)) return;
    lease.expiryMs = this.#spreader.nextExpiryMs(effectiveTtlSeconds(lease));
    this.#expiries.schedule(lease, lease.expiryMs);
    this.#checkpoints.schedule(lease, this.#promotedMs + CHECKPOINT_INTERVAL_MS);
  }

  #restartTtl(lease: Lease, nowMs: number): void {
    lease.expiryMs = nowMs - this.#pausedMs + lease.ttlSeconds * 1000;
    this.#expiries.schedule(lease, lease.expiryMs);
  }

  #requireLease(id: LeaseId): Lease {
    const lease = this.#leases.get(id);
    if (!lease) throw new DomainError("lease-not-found");
    return lease;
  }
}

function newLease(id: LeaseId, ttlSeconds: number, remainingTtlSeconds: number): Lease {
  return {
    id,
    ttlSeconds,
    remainingTtlSeconds,
    expiryMs: Infinity,
    expiryPosition: 0,
    checkpointPosition: 0,
    keys: undefined,
    permissionCache: undefined,
  };
}

function effectiveTtlSeconds(lease: Lease): number {
  return lease.remainingTtlSeconds > 0 ? lease.remainingTtlSeconds : lease.ttlSeconds;
}

/**
 * Returns a lease's size for size accounting. It must be the same when the lease is added and removed, so it ignores
 * checkpoints.
 */
function rowBytes(lease: Lease): number {
  return 8 + encodeLease({ id: lease.id, ttlSeconds: lease.ttlSeconds, remainingTtlSeconds: 0 }).length;
}
