import { DomainError } from "../../lib/base/domain-error.ts";
import type { LeaseId } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { MAX_BATCH_RENEWALS, type BatchedRenewal, type PeerCalls } from "../../lib/ports/network.ts";
import { RenewalQueue } from "./renewal-queue.ts";
import { SingleRenewals } from "./single-renewals.ts";

/** The maximum number of concurrent batches. Each takes a connection. */
const MAX_BATCH_CALLS = 8;

export interface RenewalForwarderOptions {
  readonly clock: Clock;
  readonly calls: PeerCalls;
  /** Returns the leader's current peer URLs. */
  readonly peerUrls: () => readonly string[];
  /** The timeout of each call. It starts when the call leaves its queue. */
  readonly timeoutMs: number;
}

/**
 * Forwards renewals to one leader, in batches. It uses etcd's call for a lease that the leader leaves out of a batch,
 * and for every lease if the leader is an etcd.
 */
export class RenewalForwarder {
  readonly #options: RenewalForwarderOptions;
  readonly #batches: RenewalQueue;
  readonly #singles: SingleRenewals;
  #acceptsBatches = true;

  constructor(options: RenewalForwarderOptions) {
    this.#options = options;
    const { clock, calls, peerUrls, timeoutMs } = options;
    this.#batches = new RenewalQueue({
      clock,
      maxLeasesPerCall: MAX_BATCH_RENEWALS,
      maxCalls: MAX_BATCH_CALLS,
      send: (ids) => this.#sendBatch(ids),
    });
    this.#singles = new SingleRenewals(clock, (id) => calls.renewLease(peerUrls(), id, timeoutMs));
  }

  /** Resolves with the new TTL in seconds. Rejects like `PeerCalls.renewLease`. `stream` identifies the client's call. */
  async renew(id: LeaseId, stream: object): Promise<number> {
    const batched = this.#acceptsBatches ? await this.#batches.add(id) : "left-out";
    if (batched === "expired") throw new DomainError("timeout-wait-applied");
    return batched === "left-out" ? await this.#singles.add(id, stream) : batched;
  }

  /** Rejects all renewals with leader-changed. A paused leader would not respond before their leases expire. */
  abandon(): void {
    const error = new DomainError("leader-changed");
    this.#batches.fail(error);
    this.#singles.fail(error);
  }

  async #sendBatch(ids: readonly LeaseId[]): Promise<readonly BatchedRenewal[]> {
    const { calls, peerUrls, timeoutMs } = this.#options;
    try {
      return await calls.renewLeases(peerUrls(), ids, timeoutMs);
    } catch (error) {
      if (!(error instanceof DomainError && error.fault === "not-capable")) throw error;
      this.#acceptsBatches = false;
      return ids.map(() => "left-out");
    }
  }
}
