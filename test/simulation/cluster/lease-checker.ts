import type { LeaseId } from "../../../server/base/ids.ts";
import { Violation, type History } from "./history.ts";

/** Members' clocks run this much too fast at most, and leases are counted in whole ticks of the lessor. */
const MIN_TTL_FRACTION = 0.95;

interface TrackedLease {
  readonly ttlMs: number;
  /** When the last renewal that was answered had been asked for. */
  renewedMs: number;
  wasRevoked: boolean;
}

/** Whatever hangs on a lease stays as long as its owner was promised. */
export class LeaseChecker {
  readonly #leases = new Map<LeaseId, TrackedLease>();

  recordGrant(id: LeaseId, ttlSeconds: number, calledMs: number): void {
    this.#leases.set(id, { ttlMs: ttlSeconds * 1000, renewedMs: calledMs, wasRevoked: false });
  }

  recordRenewal(id: LeaseId, calledMs: number): void {
    const lease = this.#leases.get(id);
    if (lease) lease.renewedMs = Math.max(lease.renewedMs, calledMs);
  }

  /** It may go from now on. */
  recordRevokeRequest(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease) lease.wasRevoked = true;
  }

  leaseKey(id: LeaseId): string {
    return `lease/${String(id)}`;
  }

  /** Only its lease deletes such a key. To be called whenever something was seen to be deleted. */
  recordKeyDeletion(key: string, nowMs: number): void {
    const id = /^lease\/(\d+)$/.exec(key)?.[1];
    if (id !== undefined) this.#checkNotExpiredEarly(BigInt(id), "went", nowMs);
  }

  /** A member said that there is no such lease. */
  recordNotFound(id: LeaseId, nowMs: number): void {
    this.#checkNotExpiredEarly(id, "was not found", nowMs);
  }

  #checkNotExpiredEarly(id: LeaseId, description: string, nowMs: number): void {
    const lease = this.#leases.get(id);
    if (!lease || lease.wasRevoked) return;
    const elapsedMs = nowMs - lease.renewedMs;
    if (elapsedMs < lease.ttlMs * MIN_TTL_FRACTION) {
      throw new Violation(
        `${this.leaseKey(id)} ${description} ${elapsedMs.toFixed(0)} ms after its renewal, its TTL is ${String(lease.ttlMs)} ms`,
      );
    }
  }

  /** At the end, when nobody has renewed for long: expired leases are gone. */
  checkExpired(history: History, nowMs: number, slackMs: number): void {
    history.replay((revision, state) => {
      if (revision !== history.lastRevision) return;
      for (const [id, { ttlMs, renewedMs }] of this.#leases) {
        if (renewedMs + ttlMs + slackMs < nowMs && state.has(this.leaseKey(id))) {
          throw new Violation(`${this.leaseKey(id)} is there ${String(nowMs - renewedMs)} ms after its last renewal`);
        }
      }
    });
  }
}
