import { DomainError } from "../../lib/base/domain-error.ts";
import { IdMap } from "../../lib/base/id-map.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import { Pace } from "../../lib/base/pace.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { Account } from "./account.ts";
import type { Activity } from "./activity.ts";

/** The part of a lessor that tells which leases exist. */
export interface LeaseSource {
  lookup(id: LeaseId): unknown;
  onRevoked: ((id: LeaseId) => void) | undefined;
}

/**
 * Counts the leases that each user has been granted through this member. etcd's formats do not record who owns a lease,
 * so the count is in memory only, and starts at zero with the process.
 */
export class LeaseOwners {
  readonly #owned = new IdMap<{ readonly id: LeaseId; readonly owner: Activity }>();
  #source: LeaseSource | undefined;

  /** Follows the revocations of a lessor, and forgets the leases that it lacks. A snapshot replaces the lessor. */
  *follow(source: LeaseSource): Slices<void> {
    if (source === this.#source) return;
    this.#source = source;
    source.onRevoked = (id) => this.#forget(id);
    const pace = new Pace();
    for (const { id } of this.#owned.values()) {
      if (source.lookup(id) === undefined) this.#forget(id);
      if (pace.shouldYield(1)) yield;
    }
  }

  /**
   * Counts a grant in flight, or throws "quota-exceeded". Call the returned function once, with the ID of the lease if
   * the grant has created it.
   */
  reserve({ name, activity }: Account): (created: LeaseId | undefined) => void {
    const { leases: maxLeases = Infinity } = activity.limits;
    if (activity.leases >= maxLeases) {
      activity.countRefusal("leases");
      const detail =
        `for user "${name}": it holds ${String(activity.leases)} of ${String(maxLeases)} leases from this member; ` +
        "revoke or reuse leases, or raise the limit";
      throw new DomainError("quota-exceeded", { detail });
    }
    activity.leases++;
    return (id) => {
      if (id === undefined || this.#owned.has(id)) activity.leases--;
      else this.#owned.set(id, { id, owner: activity });
    };
  }

  #forget(id: LeaseId): void {
    const lease = this.#owned.get(id);
    if (!lease) return;
    this.#owned.delete(id);
    lease.owner.leases--;
  }
}
