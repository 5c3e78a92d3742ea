import type { LeaseId } from "#/server/lib/base/ids.ts";
import { Violation, type History } from "./history.ts";

/** The fraction of its TTL that a lease must survive, because a member's clock may run 3% fast. */
const MIN_TTL_FRACTION = 1 / 1.03;

interface TrackedLease {
  readonly ttlMs: number;
  /** The time at which the last acknowledged renewal was requested. */
  renewedMs: number;
  wasRevoked: boolean;
  /** The first sign of the lease's end. A renewal may still be acknowledged after it. */
  end?: { readonly description: string; readonly atMs: number };
}

/** Checks that a lease and its attached key live as long as the TTL promises. */
export class LeaseChecker {
  readonly #leases = new Map<LeaseId, TrackedLease>();

  recordGrant(id: LeaseId, ttlSeconds: number, calledMs: number): void {
    this.#leases.set(id, { ttlMs: ttlSeconds * 1000, renewedMs: calledMs, wasRevoked: false });
  }

  recordRenewal(id: LeaseId, calledMs: number): void {
    const lease = this.#leases.get(id);
    if (!lease) return;
    lease.renewedMs = Math.max(lease.renewedMs, calledMs);
    if (lease.end) this.#checkNotExpiredEarly(id, lease.end.description, lease.end.atMs);
  }

  /** Checks whether the lease's owner may rely on it. */
  isGuaranteed(id: LeaseId, nowMs: number): boolean {
    const lease = this.#leases.get(id);
    return lease !== undefined && !lease.wasRevoked && nowMs - lease.renewedMs < lease.ttlMs * MIN_TTL_FRACTION;
  }

  /** Records that a client is about to revoke the lease, so it may disappear at any time. */
  recordRevokeRequest(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease) lease.wasRevoked = true;
  }

  leaseKey(id: LeaseId): string {
    return `lease/${String(id)}`;
  }

  /**
   * Checks that a deleted key's lease did not expire early. It must be called for every observed deletion. A lease's
   * key is only ever deleted together with the lease.
   */
  recordKeyDeletion(key: string, nowMs: number): void {
    const id = /^lease\/(\d+)$/.exec(key)?.[1];
    if (id !== undefined) this.#checkNotExpiredEarly(BigInt(id), "was deleted", nowMs);
  }

  /** Checks that a lease that a member has reported as not found did not expire early. */
  recordNotFound(id: LeaseId, nowMs: number): void {
    this.#checkNotExpiredEarly(id, "was not found", nowMs);
  }

  #checkNotExpiredEarly(id: LeaseId, description: string, nowMs: number): void {
    const lease = this.#leases.get(id);
    if (!lease) return;
    lease.end ??= { description, atMs: nowMs };
    const elapsedMs = nowMs - lease.renewedMs;
    if (this.isGuaranteed(id, nowMs)) {
      throw new Violation(
        `${this.leaseKey(id)} ${description} ${elapsedMs.toFixed(0)} ms after its renewal, its TTL is ${String(lease.ttlMs)} ms`,
      );
    }
  }

  /**
   * Checks that the keys of expired leases have been deleted. Call it at the end of a run, long after the last renewal.
   */
  checkExpired(history: History, nowMs: number, slackMs: number): void {
    history.replay((revision, state) => {
      if (revision !== history.lastRevision) return;
      for (const [id, { ttlMs, renewedMs }] of this.#leases) {
        if (renewedMs + ttlMs + slackMs < nowMs && state.has(this.leaseKey(id))) {
          throw new Violation(
            `${this.leaseKey(id)} still exists ${String(nowMs - renewedMs)} ms after its last renewal`,
          );
        }
      }
    });
  }
}
