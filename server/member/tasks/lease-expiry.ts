import type { Outcome } from "../../state/apply/outcome.ts";
import { ROOT } from "../../state/auth/access-rights.ts";
import type { Caller } from "../../state/auth/caller.ts";
import type { Index, LeaseId } from "../../lib/base/ids.ts";
import type { Leadership } from "../../consensus/driver/leadership.ts";
import type { Replica } from "../data-dir/replica.ts";
import { HANDOVER_ELECTION_TIMEOUTS } from "../../state/lease/handover.ts";
import { Outages } from "../../state/lease/outages.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type { WorkQueue } from "../../lib/scheduling/work-queue.ts";
import type { AppliedIndex } from "./applied-index.ts";
import type { Command } from "./command.ts";
import type { Impairment } from "./impairment.ts";
import { NodeStats } from "./node-stats.ts";
import type { RequestContext } from "./proposals.ts";

/**
 * How often the leader checks for expired leases, and how many it may revoke each time. Together they allow 1,000
 * revocations per second, as in etcd's lessor.
 */
const EXPIRY_TICK_MS = 500;
const REVOKES_PER_TICK = 500;
/**
 * The maximum number of checkpoints that one tick writes to the log. A checkpoint records a lease's remaining TTL
 * (feature gate LeaseCheckpoint).
 */
const CHECKPOINTS_PER_ENTRY = 1000;

export interface LeaseExpiryOptions {
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly impairment: Impairment;
  readonly applied: AppliedIndex;
  /** Returns this member's commit index. */
  readonly commitIndex: () => Index;
  readonly clock: Clock;
  readonly workQueue: WorkQueue;
  readonly electionTimeoutMs: number;
  readonly hasCheckpoints: boolean;
  /** Whether a known lease is renewed without waiting for committed entries to be applied. */
  readonly hasFastKeepAlive?: boolean;
  readonly propose: (command: Command, caller?: Caller, context?: RequestContext) => Promise<Outcome>;
  readonly stats?: NodeStats | undefined;
}

/** Receives an expired lease, and the outcome of the revocation that the leader has proposed for it. */
export type ExpiryListener = (id: LeaseId, revocation: Promise<Outcome>) => void;

/** Makes the lessor follow this member's role, and expires leases on the leader. */
export class LeaseExpiry {
  readonly #options: LeaseExpiryOptions;
  readonly #timer: Timer;
  /** The time at which this member last became the primary lessor, which reset the TTLs of all leases. */
  #promotedMs = 0;
  readonly #outages = new Outages();
  readonly #stats: NodeStats;
  #onExpiry: ExpiryListener | undefined;
  /** The applied index at the last tick, if committed entries were waiting to be applied then. */
  #backlogStart: Index | undefined;

  constructor(options: LeaseExpiryOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
    const { leadership, replica } = options;
    leadership.onChange(() => replica.machine.lessor.demote());
    leadership.onConfirmed((pausedSinceMs) => {
      if (pausedSinceMs !== undefined && replica.machine.lessor.isPrimary) this.#postpone(pausedSinceMs);
      else this.#promote();
    });
    options.impairment.onChange(() => {
      const { cause, sinceMs, endsStreams } = options.impairment;
      if (cause === undefined && !endsStreams) this.#postpone(sinceMs);
    });
    this.#timer = options.clock.every(EXPIRY_TICK_MS, () => {
      this.#keepRenewalWindowOpen();
      if (options.impairment.cause !== undefined) return;
      if (this.#areRenewalsBlocked()) return this.#postpone(options.clock.monotonicMs() - EXPIRY_TICK_MS);
      this.#revokeExpired();
      if (options.hasCheckpoints) this.#checkpoint();
    });
  }

  /** Sets the one listener for expired leases. */
  onExpiry(listener: ExpiryListener): void {
    this.#onExpiry = listener;
  }

  stop(): void {
    this.#timer.cancel();
  }

  /**
   * Gives every lease its full TTL, and the time for which a predecessor may still acknowledge renewals. The leader has
   * applied its predecessors' entries by now, so none of their grants misses this extension. A member that has never had
   * a peer adds one election timeout, as etcd does.
   */
  #promote(): void {
    const { replica, clock, electionTimeoutMs } = this.#options;
    const { lessor, membership } = replica.machine;
    const hasHadPeer = membership.members.length + membership.removedIds.length > 1;
    this.#promotedMs = clock.monotonicMs();
    lessor.promote(this.#promotedMs, (hasHadPeer ? HANDOVER_ELECTION_TIMEOUTS : 1) * electionTimeoutMs);
    void this.#scheduleInheritedLeases();
  }

  /** Confirms the leader ahead of time, so that renewals need not wait for a quorum, even during a short fault. */
  #keepRenewalWindowOpen(): void {
    const { replica, leadership } = this.#options;
    if (leadership.isLeader && replica.machine.lessor.leaseCount > 0)
      leadership.confirmation.confirm().catch(() => undefined);
  }

  async #scheduleInheritedLeases(): Promise<void> {
    const { replica, workQueue } = this.#options;
    const { lessor } = replica.machine;
    while (lessor.hasUnscheduled) {
      await workQueue.next();
      lessor.scheduleSlice();
    }
  }

  /** Postpones lease expiry by the time since `sinceMs`, during which the leader could not receive renewals. */
  #postpone(sinceMs: number): void {
    const { replica, clock } = this.#options;
    replica.machine.lessor.postpone(this.#outages.add(Math.max(sinceMs, this.#promotedMs), clock.monotonicMs()));
  }

  /** Checks whether renewals wait for committed entries, of which none was applied since the last tick. */
  #areRenewalsBlocked(): boolean {
    const { applied, commitIndex, hasFastKeepAlive } = this.#options;
    const isStuck = applied.value === this.#backlogStart;
    this.#backlogStart = applied.value < commitIndex() ? applied.value : undefined;
    return isStuck && hasFastKeepAlive !== true;
  }

  #revokeExpired(): void {
    const { replica, leadership, clock, propose } = this.#options;
    const { auth, lessor } = replica.machine;
    if (!leadership.isConfirmedLeader || !lessor.isPrimary) return;
    // Revoking deletes keys, so it needs an authorized user while authentication is enabled.
    const caller = auth.isEnabled ? { username: ROOT, revision: auth.revision } : undefined;
    const { context } = leadership;
    for (const id of lessor.expired(clock.monotonicMs(), REVOKES_PER_TICK)) {
      // If a revocation fails, the lessor reports the lease as expired again a little later.
      const revocation = propose({ leaseRevoke: { ID: id } }, caller, context);
      this.#onExpiry?.(id, revocation);
      revocation.then(
        () => {
          this.#stats.leases.expired++;
        },
        () => undefined,
      );
    }
  }

  #checkpoint(): void {
    const { replica, leadership, clock, propose } = this.#options;
    if (!leadership.isConfirmedLeader) return;
    const due = replica.machine.lessor.checkpoints(clock.monotonicMs(), CHECKPOINTS_PER_ENTRY);
    if (due.length === 0) return;
    const checkpoints = due.map(({ id, remainingTtlSeconds }) => ({
      ID: id,
      remainingTTL: BigInt(remainingTtlSeconds),
    }));
    propose({ leaseCheckpoint: { checkpoints } }, undefined, leadership.context).catch(() => undefined);
  }
}
