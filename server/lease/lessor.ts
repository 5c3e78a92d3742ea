import { must } from "../base/assert.ts";
import { bytesOf } from "../base/byte-string.ts";
import type { ByteString } from "../base/byte-string.ts";
import { DomainError } from "../base/domain-error.ts";
import type { LeaseId } from "../base/ids.ts";
import { LargeMap } from "../base/large-map.ts";
import type { Slices } from "../base/slices.ts";
import { sortInSlices } from "../base/sort-in-slices.ts";
import { IdMap } from "../base/id-map.ts";
import { keyUnits, Pace } from "../base/pace.ts";
import type { SizeAccounting } from "../backend/size-accounting.ts";
import type { WriteBuffer } from "../backend/write-buffer.ts";
import { ExpiryQueue } from "./expiry-queue.ts";
import { LeasePermissionCache } from "./lease-permission-cache.ts";
import { LeaseMemory } from "./lease-memory.ts";
import { decodeLease, encodeLease, leaseKey } from "./lease-record.ts";
import type { LeaseRecord } from "./lease-record.ts";
import { ExpirySpreader } from "./expiry-spreader.ts";

/** etcd's limit, in seconds. */
export const MAX_TTL_SECONDS = 9_000_000_000;
/** After this an expired lease that is still there is reported again. */
const RETRY_MS = 3000;
/** How often the remaining time of a long lease is worth writing down. */
const CHECKPOINT_MS = 5 * 60 * 1000;
/** How many inherited leases a new primary schedules in one slice. */
const SLICE_LEASES = 1000;

interface Lease {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  remainingTtlSeconds: number;
  /** On the lease clock. Valid only while the lease is scheduled, so read it through `#expiryMs`. */
  expiryMs: number;
  expiryPosition: number;
  checkpointPosition: number;
  /** Those that are attached. Undefined: there has been none. */
  keys: LargeMap<true> | undefined;
  /** Since somebody asked first. */
  permissionCache: LeasePermissionCache | undefined;
}

/** What a keep-alive comes to. */
export type Renewal =
  /** With a checkpoint on record, that has to be set to 0 through the log. */
  | { readonly kind: "renewed"; readonly ttlSeconds: number; readonly hadCheckpoint: boolean }
  /** Due but not yet revoked: wait for the revoke (or for a new leader). */
  | { readonly kind: "expired" }
  | { readonly kind: "unknown" }
  | { readonly kind: "not-primary" };

/** What is left of a lease's time. */
export type Checkpoint = Pick<LeaseRecord, "id" | "remainingTtlSeconds">;

export interface LessorOptions {
  readonly buffer: WriteBuffer;
  readonly sizes: SizeAccounting;
  readonly minTtlSeconds: number;
  /** Whether checkpoints survive a change of the leader. */
  readonly persistCheckpoints: boolean;
}

/**
 * Leases and the keys attached to them. What is replicated (grant, revoke, attach) comes through the log; when
 * a lease expires is decided by the primary alone, the leader's lessor. Times are milliseconds of a monotonic clock.
 */
export class Lessor {
  readonly memory = new LeaseMemory();
  readonly #options: LessorOptions;
  readonly #leases = new IdMap<Lease>();
  /** Also of keys whose lease does not exist: a restored snapshot may hold such. */
  readonly #leaseByKey = new LargeMap<LeaseId>();
  readonly #expiries = new ExpiryQueue<"expiryPosition", Lease>("expiryPosition");
  readonly #checkpoints = new ExpiryQueue<"checkpointPosition", Lease>("checkpointPosition");
  #spreader = new ExpirySpreader(0);
  #promotedMs = 0;
  /** How far the lease clock is behind the monotonic clock. It stops while the primary cannot receive renewals. */
  #pausedMs = 0;
  #isPrimary = false;
  #isChanging = false;

  constructor(options: LessorOptions) {
    this.#options = options;
  }

  get isPrimary(): boolean {
    return this.#isPrimary;
  }

  /** A large write is half done: which keys are attached is neither what it was nor what it will be. */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  get leaseCount(): number {
    return this.#leases.size;
  }

  /** A row of bucket `lease`. */
  load(row: Uint8Array): void {
    const { id, ttlSeconds, remainingTtlSeconds } = decodeLease(row);
    const lease = newLease(id, Math.max(ttlSeconds, this.#options.minTtlSeconds), remainingTtlSeconds);
    this.#add(lease);
    this.#options.sizes.addRows(rowBytes(lease));
  }

  /** Throws lease-not-found for id 0, lease-ttl-too-large, lease-exist. The TTL is raised to the minimum. */
  grant(id: LeaseId, ttlSeconds: number, nowMs: number): LeaseRecord {
    if (id === 0n) throw new DomainError("lease-not-found");
    if (ttlSeconds > MAX_TTL_SECONDS) throw new DomainError("lease-ttl-too-large");
    if (this.#leases.has(id)) throw new DomainError("lease-exist");
    const lease = newLease(id, Math.max(ttlSeconds, this.#options.minTtlSeconds), 0);
    // What may fail comes first: an entry that cannot be applied changes nothing.
    const [row, size] = [encodeLease(lease), rowBytes(lease)];
    this.#add(lease);
    if (this.#isPrimary) {
      this.#restart(lease, nowMs);
      this.#checkpoints.schedule(lease, nowMs + CHECKPOINT_MS);
    }
    this.#options.buffer.put("lease", leaseKey(id), row);
    this.#options.sizes.addRows(size);
    return lease;
  }

  /** Throws lease-not-found. Its keys are deleted before; what is still attached is let go. */
  revoke(id: LeaseId): void {
    const lease = this.#requireLease(id);
    for (const key of this.attachedKeys(id)) this.detach(key);
    if (lease.keys) this.memory.countKeySet(-1);
    this.memory.countLease(-1);
    this.#leases.delete(id);
    this.#expiries.remove(lease);
    this.#checkpoints.remove(lease);
    this.#options.buffer.delete("lease", leaseKey(id));
    this.#options.sizes.removeRow(rowBytes(lease));
  }

  /** From the log: what the primary says that is left of leases. Ends at one that does not exist, as etcd does: then false. */
  applyCheckpoints(checkpoints: readonly Checkpoint[], nowMs: number): boolean {
    const { buffer, persistCheckpoints } = this.#options;
    const updates: { readonly lease: Lease; readonly remainingTtlSeconds: number; readonly row: Uint8Array }[] = [];
    for (const { id, remainingTtlSeconds } of checkpoints) {
      const lease = this.#leases.get(id);
      if (!lease) break;
      updates.push({ lease, remainingTtlSeconds, row: encodeLease({ ...lease, remainingTtlSeconds }) });
    }
    // Nothing can fail any more, as with `grant`.
    for (const { lease, remainingTtlSeconds, row } of updates) {
      if (persistCheckpoints) buffer.put("lease", leaseKey(lease.id), row);
      if (this.#isPrimary) {
        this.#scheduleInherited(lease);
        this.#checkpoints.schedule(lease, nowMs + CHECKPOINT_MS);
      }
      lease.remainingTtlSeconds = remainingTtlSeconds;
    }
    return updates.length === checkpoints.length;
  }

  lookup(id: LeaseId): LeaseRecord | undefined {
    return this.#leases.get(id);
  }

  /** 0n if the key has none. */
  leaseOf(key: ByteString): LeaseId {
    return this.#leaseByKey.get(key) ?? 0n;
  }

  /** Attached keys, in no order. */
  attachedKeys(id: LeaseId): readonly ByteString[] {
    return [...(this.#leases.get(id)?.keys?.keys() ?? [])];
  }

  /** Attached keys as bytes. In no order, as in etcd: sorting hundreds of thousands would hold up everybody. */
  *keysOf(id: LeaseId): Slices<readonly Uint8Array[]> {
    const keys: Uint8Array[] = [];
    const pace = new Pace();
    for (const name of this.attachedKeys(id)) {
      keys.push(bytesOf(name));
      if (pace.isDue(keyUnits(name.length))) yield;
    }
    return keys;
  }

  /** Throws what `check` throws for an attached key, which is looked at once for each `judge` (see KeyVerdicts). */
  checkKeys(id: LeaseId, cacheKey: string, check: (key: ByteString) => void): void {
    const lease = this.#leases.get(id);
    if (!lease?.keys) return;
    lease.permissionCache ??= new LeasePermissionCache();
    lease.permissionCache.check(lease.keys, cacheKey, check);
  }

  /** Takes the key from its former lease. A lease that does not exist is noted, but never expires. */
  attach(key: ByteString, id: LeaseId): void {
    this.detach(key);
    this.#leaseByKey.set(key, id);
    const lease = this.#leases.get(id);
    this.memory.countKey(1, key.length, lease?.keys?.size ?? 0);
    if (!lease) return;
    if (!lease.keys) this.memory.countKeySet(1);
    (lease.keys ??= new LargeMap()).set(key, true);
    lease.permissionCache?.onAttached(key);
  }

  detach(key: ByteString): void {
    // Without leases not even the key's hash is computed.
    const id = this.#leaseByKey.size === 0 ? undefined : this.#leaseByKey.get(key);
    if (id === undefined) return;
    this.#leaseByKey.delete(key);
    const keys = this.#leases.get(id)?.keys;
    this.memory.countKey(-1, key.length, keys?.delete(key) ? keys.size : 0);
  }

  *updateInSlices(work: Slices<void>): Slices<void> {
    this.#isChanging = true;
    yield* work;
    this.#isChanging = false;
  }

  /**
   * Makes this member the primary. Every lease restarts, and gets `extendMs` more for the election. A lease cannot expire
   * until it is scheduled, so the caller must call `scheduleSlice` for as long as `hasUnscheduled` is true.
   */
  promote(nowMs: number, extendMs: number): void {
    this.demote();
    this.#isPrimary = true;
    this.#promotedMs = nowMs;
    this.#pausedMs = 0;
    this.#spreader = new ExpirySpreader(nowMs + extendMs);
    this.scheduleSlice();
  }

  get hasUnscheduled(): boolean {
    return this.#isPrimary && this.#expiries.unscheduled !== undefined;
  }

  /** Schedules some of the leases that existed at the promotion. */
  scheduleSlice(): void {
    for (let i = 0; i < SLICE_LEASES && this.hasUnscheduled; i++)
      this.#scheduleInherited(must(this.#expiries.unscheduled));
  }

  /** This member leads no more: nothing expires here. */
  demote(): void {
    this.#isPrimary = false;
    this.#expiries.unscheduleAll();
    this.#checkpoints.unscheduleAll();
  }

  /** The primary could not hear renewals for so long: that time does not count. */
  postpone(byMs: number): void {
    this.#pausedMs += byMs;
  }

  renew(id: LeaseId, nowMs: number): Renewal {
    if (!this.#isPrimary) return { kind: "not-primary" };
    const lease = this.#leases.get(id);
    if (!lease) return { kind: "unknown" };
    if (this.#expiryMs(lease) <= nowMs) return { kind: "expired" };
    this.#restart(lease, nowMs);
    return { kind: "renewed", ttlSeconds: lease.ttlSeconds, hadCheckpoint: lease.remainingTtlSeconds > 0 };
  }

  /** Until expiry, 0 if it is due; where this member is not primary, all of it. Undefined: no such lease. */
  remainingMs(id: LeaseId, nowMs: number): number | undefined {
    const lease = this.#leases.get(id);
    if (!lease) return undefined;
    return this.#isPrimary ? Math.max(0, this.#expiryMs(lease) - nowMs) : effectiveTtlSeconds(lease) * 1000;
  }

  /** Leases to revoke now, the earliest first; each is reported again some seconds later until it is gone. */
  expired(nowMs: number, limit: number): readonly LeaseId[] {
    return this.#expiries.takeDue(nowMs - this.#pausedMs, limit, RETRY_MS).map(({ id }) => id);
  }

  /** Long leases whose remaining time is worth an entry in the log now. */
  checkpoints(nowMs: number, limit: number): readonly Checkpoint[] {
    return this.#checkpoints
      .takeDue(nowMs, limit, CHECKPOINT_MS)
      .map((lease) => ({ lease, left: Math.ceil((this.#expiryMs(lease) - nowMs) / 1000) }))
      .filter(({ lease, left: remainingSeconds }) => remainingSeconds > 0 && remainingSeconds < lease.ttlSeconds)
      .map(({ lease, left: remainingSeconds }) => ({ id: lease.id, remainingTtlSeconds: remainingSeconds }));
  }

  /** All leases, soonest expiry first. */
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

  /** When a lease expires, on the monotonic clock. Only the primary may call it. */
  #expiryMs(lease: Lease): number {
    this.#scheduleInherited(lease);
    return lease.expiryMs + this.#pausedMs;
  }

  /** Schedules a lease that existed at the promotion, unless that has been done. */
  #scheduleInherited(lease: Lease): void {
    if (this.#expiries.isScheduled(lease)) return;
    lease.expiryMs = this.#spreader.nextExpiryMs(effectiveTtlSeconds(lease));
    this.#expiries.schedule(lease, lease.expiryMs);
    this.#checkpoints.schedule(lease, this.#promotedMs + CHECKPOINT_MS);
  }

  #restart(lease: Lease, nowMs: number): void {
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

/** For the accounting of sizes; must be the same when the lease comes and goes, so checkpoints do not count. */
function rowBytes(lease: Lease): number {
  return 8 + encodeLease({ id: lease.id, ttlSeconds: lease.ttlSeconds, remainingTtlSeconds: 0 }).length;
}
