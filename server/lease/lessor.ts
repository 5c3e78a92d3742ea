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
import { KeyVerdicts } from "./key-verdicts.ts";
import { decodeLease, encodeLease, leaseKey } from "./lease-record.ts";
import type { LeaseRecord } from "./lease-record.ts";
import { spreadExpiries } from "./spread-expiries.ts";

/** etcd's limit, in seconds. */
export const MAX_TTL_SECONDS = 9_000_000_000;
/** After this an expired lease that is still there is reported again. */
const RETRY_MS = 3000;
/** How often the remaining time of a long lease is worth writing down. */
const CHECKPOINT_MS = 5 * 60 * 1000;

interface Lease {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  remainingTtlSeconds: number;
  /** Infinity on a member that is not primary. */
  expiryMs: number;
  /** When an expired lease is to be reported (again). */
  reportMs: number;
  checkpointMs: number;
  isRevoked: boolean;
  /** Those that are attached. Undefined: there has been none. */
  keys: LargeMap<true> | undefined;
  /** Since somebody asked first. */
  verdicts: KeyVerdicts | undefined;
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
  readonly #options: LessorOptions;
  readonly #leases = new IdMap<Lease>();
  /** Also of keys whose lease does not exist: a restored snapshot may hold such. */
  readonly #leaseByKey = new LargeMap<LeaseId>();
  readonly #expiries = new ExpiryQueue<Lease>((lease) => (lease.isRevoked ? undefined : lease.reportMs));
  readonly #checkpoints = new ExpiryQueue<Lease>((lease) => (lease.isRevoked ? undefined : lease.checkpointMs));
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
    this.#leases.set(id, lease);
    this.#options.sizes.added(rowBytes(lease));
  }

  /** Throws lease-not-found for id 0, lease-ttl-too-large, lease-exist. The TTL is raised to the minimum. */
  grant(id: LeaseId, ttlSeconds: number, nowMs: number): LeaseRecord {
    if (id === 0n) throw new DomainError("lease-not-found");
    if (ttlSeconds > MAX_TTL_SECONDS) throw new DomainError("lease-ttl-too-large");
    if (this.#leases.has(id)) throw new DomainError("lease-exist");
    const lease = newLease(id, Math.max(ttlSeconds, this.#options.minTtlSeconds), 0);
    // What may fail comes first: an entry that cannot be applied changes nothing.
    const [row, size] = [encodeLease(lease), rowBytes(lease)];
    this.#leases.set(id, lease);
    if (this.#isPrimary) this.#schedule(lease, nowMs);
    this.#options.buffer.put("lease", leaseKey(id), row);
    this.#options.sizes.added(size);
    return lease;
  }

  /** Throws lease-not-found. Its keys are deleted before; what is still attached is let go. */
  revoke(id: LeaseId): void {
    const lease = this.#must(id);
    for (const key of lease.keys?.keys() ?? []) this.#leaseByKey.delete(key);
    lease.isRevoked = true;
    this.#leases.delete(id);
    if (this.#isPrimary) {
      this.#expiries.forget();
      this.#checkpoints.forget();
    }
    this.#options.buffer.delete("lease", leaseKey(id));
    this.#options.sizes.removed(rowBytes(lease));
  }

  /** From the log: what the primary says that is left of leases. Ends at one that does not exist, as etcd does: then false. */
  noteCheckpoints(checkpoints: readonly Checkpoint[], nowMs: number): boolean {
    const { buffer, persistCheckpoints } = this.#options;
    const noted: { readonly lease: Lease; readonly remainingTtlSeconds: number; readonly row: Uint8Array }[] = [];
    for (const { id, remainingTtlSeconds } of checkpoints) {
      const lease = this.#leases.get(id);
      if (!lease) break;
      noted.push({ lease, remainingTtlSeconds, row: encodeLease({ ...lease, remainingTtlSeconds }) });
    }
    // Nothing can fail any more, as with `grant`.
    for (const { lease, remainingTtlSeconds, row } of noted) {
      if (persistCheckpoints) buffer.put("lease", leaseKey(lease.id), row);
      lease.remainingTtlSeconds = remainingTtlSeconds;
      if (this.#isPrimary) lease.checkpointMs = nowMs + CHECKPOINT_MS;
    }
    return noted.length === checkpoints.length;
  }

  lookup(id: LeaseId): LeaseRecord | undefined {
    return this.#leases.get(id);
  }

  /** 0n if the key has none. */
  leaseOf(key: ByteString): LeaseId {
    return this.#leaseByKey.get(key) ?? 0n;
  }

  /** Attached keys, in no order. */
  namesOf(id: LeaseId): readonly ByteString[] {
    return [...(this.#leases.get(id)?.keys?.keys() ?? [])];
  }

  /** Attached keys as bytes. In no order, as in etcd: sorting hundreds of thousands would hold up everybody. */
  *keysOf(id: LeaseId): Slices<readonly Uint8Array[]> {
    const keys: Uint8Array[] = [];
    const pace = new Pace();
    for (const name of this.namesOf(id)) {
      keys.push(bytesOf(name));
      if (pace.isDue(keyUnits(name.length))) yield;
    }
    return keys;
  }

  /** Throws what `check` throws for an attached key, which is looked at once for each `judge` (see KeyVerdicts). */
  checkKeys(id: LeaseId, judge: string, check: (key: ByteString) => void): void {
    const lease = this.#leases.get(id);
    if (!lease?.keys) return;
    lease.verdicts ??= new KeyVerdicts();
    lease.verdicts.check(lease.keys, judge, check);
  }

  /** Takes the key from its former lease. A lease that does not exist is noted, but never expires. */
  attach(key: ByteString, id: LeaseId): void {
    this.detach(key);
    this.#leaseByKey.set(key, id);
    const lease = this.#leases.get(id);
    if (!lease) return;
    (lease.keys ??= new LargeMap()).set(key, true);
    lease.verdicts?.onAttached(key);
  }

  detach(key: ByteString): void {
    // Without leases not even the key's hash is computed.
    const id = this.#leaseByKey.size === 0 ? undefined : this.#leaseByKey.get(key);
    if (id === undefined) return;
    this.#leaseByKey.delete(key);
    this.#leases.get(id)?.keys?.delete(key);
  }

  *changing(work: Slices<void>): Slices<void> {
    this.#isChanging = true;
    yield* work;
    this.#isChanging = false;
  }

  /** This member leads now: every lease gets its time anew, plus `extendMs` for what the election took. */
  promote(nowMs: number, extendMs: number): void {
    this.#isPrimary = true;
    const leases = [...this.#leases.values()];
    for (const lease of leases) setExpiry(lease, nowMs + leftSeconds(lease) * 1000 + extendMs);
    for (const [lease, expiryMs] of spreadExpiries(leases)) setExpiry(lease, expiryMs);
    for (const lease of leases) lease.checkpointMs = nowMs + CHECKPOINT_MS;
    this.#expiries.reset(leases);
    this.#checkpoints.reset(leases);
  }

  /** This member leads no more: nothing expires here. */
  demote(): void {
    this.#isPrimary = false;
    for (const lease of this.#leases.values()) setExpiry(lease, Infinity);
    this.#expiries.reset([]);
    this.#checkpoints.reset([]);
  }

  /** The primary could not hear renewals for so long: that time does not count. */
  postpone(byMs: number): void {
    if (!this.#isPrimary) return;
    // Their entries in the queue move when they come up.
    for (const lease of this.#leases.values()) setExpiry(lease, lease.expiryMs + byMs);
  }

  renew(id: LeaseId, nowMs: number): Renewal {
    if (!this.#isPrimary) return { kind: "not-primary" };
    const lease = this.#leases.get(id);
    if (!lease) return { kind: "unknown" };
    if (lease.expiryMs <= nowMs) return { kind: "expired" };
    setExpiry(lease, nowMs + lease.ttlSeconds * 1000);
    return { kind: "renewed", ttlSeconds: lease.ttlSeconds, hadCheckpoint: lease.remainingTtlSeconds > 0 };
  }

  /** Until expiry, 0 if it is due; where this member is not primary, all of it. Undefined: no such lease. */
  remainingMs(id: LeaseId, nowMs: number): number | undefined {
    const lease = this.#leases.get(id);
    if (!lease) return undefined;
    return this.#isPrimary ? Math.max(0, lease.expiryMs - nowMs) : leftSeconds(lease) * 1000;
  }

  /** Leases to revoke now, the earliest first; each is reported again some seconds later until it is gone. */
  expired(nowMs: number, limit: number): readonly LeaseId[] {
    const due = this.#expiries.takeDue(nowMs, limit);
    for (const lease of due) {
      lease.reportMs = nowMs + RETRY_MS;
      this.#expiries.add(lease, lease.reportMs);
    }
    return due.map(({ id }) => id);
  }

  /** Long leases whose remaining time is worth an entry in the log now. */
  checkpoints(nowMs: number, limit: number): readonly Checkpoint[] {
    const due = this.#checkpoints.takeDue(nowMs, limit);
    for (const lease of due) {
      lease.checkpointMs = nowMs + CHECKPOINT_MS;
      this.#checkpoints.add(lease, lease.checkpointMs);
    }
    return due
      .map((lease) => ({ lease, left: Math.ceil((lease.expiryMs - nowMs) / 1000) }))
      .filter(({ lease, left }) => left > 0 && left < lease.ttlSeconds)
      .map(({ lease, left }) => ({ id: lease.id, remainingTtlSeconds: left }));
  }

  /** All leases, soonest expiry first. */
  list(): Slices<readonly LeaseRecord[]> {
    return sortInSlices([...this.#leases.values()], (a, b) => byExpiry(a, b) || Number(a.id - b.id));
  }

  #schedule(lease: Lease, nowMs: number): void {
    setExpiry(lease, nowMs + lease.ttlSeconds * 1000);
    lease.checkpointMs = nowMs + CHECKPOINT_MS;
    this.#expiries.add(lease, lease.reportMs);
    this.#checkpoints.add(lease, lease.checkpointMs);
  }

  #must(id: LeaseId): Lease {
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
    reportMs: Infinity,
    checkpointMs: Infinity,
    isRevoked: false,
    keys: undefined,
    verdicts: undefined,
  };
}

function setExpiry(lease: Lease, expiryMs: number): void {
  lease.expiryMs = expiryMs;
  lease.reportMs = expiryMs;
}

function leftSeconds(lease: Lease): number {
  return lease.remainingTtlSeconds > 0 ? lease.remainingTtlSeconds : lease.ttlSeconds;
}

function byExpiry(a: Lease, b: Lease): number {
  // Infinity minus itself is no number.
  return a.expiryMs === b.expiryMs ? 0 : a.expiryMs - b.expiryMs;
}

/** For the accounting of sizes; must be the same when the lease comes and goes, so checkpoints do not count. */
function rowBytes(lease: Lease): number {
  return 8 + encodeLease({ id: lease.id, ttlSeconds: lease.ttlSeconds, remainingTtlSeconds: 0 }).length;
}
