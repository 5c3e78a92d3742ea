import type { Outcome } from "../apply/outcome.ts";
import { ROOT } from "../auth/access-rights.ts";
import type { Caller } from "../auth/caller.ts";
import { DomainError, type Fault } from "../base/domain-error.ts";
import { NO_NODE, type Index, type LeaseId } from "../base/ids.ts";
import { Outages } from "../lease/outages.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import { PeerCallError } from "../ports/peer-call-error.ts";
import type { LeaseTimeToLive, PeerCalls } from "../ports/network.ts";
import type { AppliedIndex } from "./applied-index.ts";
import type { Impairment } from "./impairment.ts";
import type { Leadership } from "./leadership.ts";
import { NodeStats } from "./node-stats.ts";
import { pause } from "../ports/pause.ts";
import { LEADER_WORK_CONTEXT, type RequestContext } from "./proposals.ts";
import type { Command } from "./command.ts";
import type { WorkQueue } from "../scheduling/work-queue.ts";
import type { Replica } from "../data-dir/replica.ts";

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
/** How long a lease request waits for committed entries to be applied (etcd's applyTimeout). */
const APPLY_TIMEOUT_MS = 1000;
/** The timeout of one request to the leader, which may itself wait for committed entries to be applied. */
const ATTEMPT_TIMEOUT_MS = 2 * APPLY_TIMEOUT_MS;
/** The poll interval while a keep-alive waits for an expired lease to be revoked, or for a leader. */
const POLL_MS = 50;
/**
 * The retry interval after the leader has responded that the request must wait, for example for an expired lease to be
 * revoked. It is longer than `POLL_MS`, because thousands of leases may expire at once, and their requests share a few
 * connections.
 */
const EXPIRED_RETRY_MS = 500;

/** Faults for which a retry would change nothing, or would make matters worse. */
const NON_RETRYABLE_FAULTS: ReadonlySet<Fault> = new Set(["lease-not-found", "too-many-requests"]);

export interface LeaseExpiryOptions {
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly impairment: Impairment;
  readonly applied: AppliedIndex;
  /** Returns this member's commit index. */
  readonly commitIndex: () => Index;
  /** Returns the highest index that a follower of this leader may have committed. */
  readonly possibleCommitIndex: () => Index;
  /** Resolves once this member has applied everything that the cluster had committed when it was called. */
  readonly catchUp: () => Promise<void>;
  readonly clock: Clock;
  readonly workQueue: WorkQueue;
  readonly calls: PeerCalls;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly hasCheckpoints: boolean;
  /** Whether a known lease is renewed without waiting for committed entries to be applied. */
  readonly hasFastKeepAlive?: boolean;
  readonly propose: (command: Command, caller?: Caller, context?: RequestContext) => Promise<Outcome>;
  readonly stats?: NodeStats | undefined;
}

/** Receives an expired lease, and the outcome of the revocation that the leader has proposed for it. */
export type ExpiryListener = (id: LeaseId, revocation: Promise<Outcome>) => void;

/** Expires leases on the leader. Other members forward keep-alives and TTL requests to the leader. */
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
    options.leadership.onChange(() => {
      this.updateLessorRole();
    });
    options.impairment.onChange(() => {
      const { cause, sinceMs, isStopping } = options.impairment;
      if (cause === undefined && !isStopping) this.postpone(sinceMs);
    });
    this.#timer = options.clock.every(EXPIRY_TICK_MS, () => {
      if (options.impairment.cause !== undefined) return;
      if (this.#areRenewalsBlocked()) return this.postpone(options.clock.monotonicMs() - EXPIRY_TICK_MS);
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
   * Promotes or demotes the lessor to match this member's role. A new leader gives every lease its full TTL plus an
   * election timeout, because clients could not renew during the election.
   *
   * If it has peers, it adds a second one. After a transfer or a fast election, its predecessor may be alive but cut off,
   * and then renews leases for up to two election timeouts.
   */
  updateLessorRole(): void {
    const { leadership, replica, clock, electionTimeoutMs } = this.#options;
    const { lessor, membership } = replica.machine;
    if (leadership.isLeader && !lessor.isPrimary) {
      this.#promotedMs = clock.monotonicMs();
      lessor.promote(this.#promotedMs, (membership.members.length > 1 ? 2 : 1) * electionTimeoutMs);
      void this.#scheduleInheritedLeases();
    } else if (!leadership.isLeader && lessor.isPrimary) lessor.demote();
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
  postpone(sinceMs: number): void {
    const { replica, clock } = this.#options;
    replica.machine.lessor.postpone(this.#outages.add(Math.max(sinceMs, this.#promotedMs), clock.monotonicMs()));
  }

  /**
   * Renews a lease, and resolves with its new TTL in seconds. Fails with `lease-not-found`, `timeout` or `no-leader`.
   */
  async renew(id: LeaseId, context: RequestContext): Promise<number> {
    return this.#runOnLeader(
      context,
      () => this.#renewLocally(id, context, () => pause(this.#options.clock, POLL_MS)),
      (urls, timeoutMs) => this.#options.calls.renewLease(urls, id, timeoutMs),
    );
  }

  /**
   * Like `renew`, but for a request that another member forwarded to the leader. An expired lease exists until it is
   * revoked, and waiting for the revocation would block the peer's other requests. This method therefore rejects for an
   * expired lease, and the peer retries later. Fails with `lease-not-found`, `not-primary-lessor` or
   * `timeout-wait-applied`.
   */
  async renewAsLeader(id: LeaseId, context: RequestContext): Promise<number> {
    return this.#renewLocally(id, context, () => Promise.reject(new DomainError("timeout-wait-applied")));
  }

  /** Renews a lease on the leader. If the lease has expired, it awaits `onExpired` and then checks again. */
  async #renewLocally(id: LeaseId, context: RequestContext, onExpired: () => Promise<void>): Promise<number> {
    const { replica, clock, propose, leadership, hasCheckpoints, hasFastKeepAlive } = this.#options;
    for (;;) {
      if (context.isCancelled) throw new DomainError("canceled");
      const isFast =
        hasFastKeepAlive === true && leadership.isConfirmedLeader && replica.machine.lessor.lookup(id) !== undefined;
      if (!isFast) await this.#waitUntilAuthoritative(id, this.#options.commitIndex);
      const renewal = replica.machine.lessor.renew(id, clock.monotonicMs());
      switch (renewal.kind) {
        case "renewed":
          this.#stats.leases.renewed++;
          // Clear the checkpoint, which would otherwise shorten the lease again after the next leader change.
          if (renewal.hadCheckpoint && hasCheckpoints) {
            await propose(
              { leaseCheckpoint: { checkpoints: [{ ID: id, remainingTTL: 0n }] } },
              undefined,
              LEADER_WORK_CONTEXT,
            );
          }
          return renewal.ttlSeconds;
        case "unknown":
          throw new DomainError("lease-not-found");
        case "not-primary":
          throw new DomainError("not-primary-lessor");
        case "expired":
          await onExpired();
      }
    }
  }

  async timeToLive(id: LeaseId, withKeys: boolean, context: RequestContext): Promise<LeaseTimeToLive> {
    return this.#runOnLeader(
      context,
      () => this.timeToLiveAsLeader(id, withKeys),
      (urls, timeoutMs) => this.#options.calls.leaseTimeToLive(urls, id, withKeys, timeoutMs),
    );
  }

  /**
   * Like `timeToLive`, but works only on the leader. Fails with `lease-not-found`, `not-primary-lessor` or
   * `timeout-wait-applied`.
   */
  async timeToLiveAsLeader(id: LeaseId, withKeys: boolean): Promise<LeaseTimeToLive> {
    const { replica, clock, workQueue, commitIndex, possibleCommitIndex } = this.#options;
    // A follower may have attached or detached a key by an early commit.
    await this.#waitUntilAuthoritative(id, withKeys ? possibleCommitIndex : commitIndex);
    if (withKeys) while (replica.machine.lessor.isChanging) await workQueue.next();
    const { lessor } = replica.machine;
    if (!lessor.isPrimary) throw new DomainError("not-primary-lessor");
    const lease = lessor.lookup(id);
    const remainingMs = lessor.remainingMs(id, clock.monotonicMs());
    if (!lease || remainingMs === undefined) throw new DomainError("lease-not-found");
    return {
      id,
      ttl: Math.floor(Math.max(remainingMs, 0) / 1000),
      grantedTtl: lease.ttlSeconds,
      keys: withKeys ? await workQueue.run(lessor.keysOf(id)) : [],
    };
  }

  /**
   * Waits until this member can give an authoritative response about a lease. The member must be the confirmed leader
   * and have applied all committed entries, so that it has seen every revocation.
   *
   * A client stops renewing a lease permanently when it receives lease-not-found, so that fault requires confirmation
   * by a quorum. Without it, a partitioned leader could miss leases that a new leader has granted, for up to an
   * election timeout. Any leader could also miss a grant that a follower has committed early.
   */
  async #waitUntilAuthoritative(id: LeaseId, commitIndex: () => Index): Promise<void> {
    const { leadership, applied, catchUp, clock, replica } = this.#options;
    while (!leadership.isConfirmedLeader) {
      if (!leadership.isLeader) throw new DomainError("not-primary-lessor");
      await pause(clock, POLL_MS);
    }
    const isApplied = await applied.waitForWithTimeout(commitIndex(), APPLY_TIMEOUT_MS, clock);
    if (!isApplied) throw new DomainError("timeout-wait-applied");
    const leaseExists = (): boolean => replica.machine.lessor.lookup(id) !== undefined;
    if (leaseExists()) return;
    await catchUp();
    if (!leaseExists()) throw new DomainError("lease-not-found");
  }

  /**
   * Runs a request locally if this member is the leader, and forwards it to the leader otherwise. Retries across leader
   * changes until the request times out.
   */
  async #runOnLeader<T>(
    context: RequestContext,
    runLocally: () => Promise<T>,
    forward: (peerUrls: readonly string[], timeoutMs: number) => Promise<T>,
  ): Promise<T> {
    const { leadership, replica, clock, requestTimeoutMs } = this.#options;
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      let waitMs = POLL_MS;
      try {
        if (leadership.isLeader) return await runLocally();
        const leader = leadership.leader === NO_NODE ? undefined : replica.machine.membership.member(leadership.leader);
        const timeoutMs = deadlineMs - clock.monotonicMs();
        // A paused leader does not respond, and the lease may expire in the meantime. The request is therefore retried
        // as soon as there is a new leader.
        if (leader && timeoutMs > 0) {
          return await this.#rejectOnLeaderChange(forward(leader.peerUrls, Math.min(timeoutMs, ATTEMPT_TIMEOUT_MS)));
        }
      } catch (error) {
        // A retry may get a different response, from another leader or from the same one. An error that is neither a
        // DomainError nor a PeerCallError is a bug.
        const isTransient =
          error instanceof DomainError ? !NON_RETRYABLE_FAULTS.has(error.fault) : error instanceof PeerCallError;
        if (!isTransient) throw error;
        if (error instanceof DomainError && error.fault === "timeout-wait-applied") waitMs = EXPIRED_RETRY_MS;
      }
      if (context.isCancelled) throw new DomainError("canceled");
      if (context.redirection && this.#options.impairment.cause !== undefined) throw context.redirection.refuse();
      if (clock.monotonicMs() >= deadlineMs) throw new DomainError("timeout");
      await pause(clock, waitMs);
    }
  }

  /** Resolves with the leader's response, or rejects with leader-changed as soon as another member becomes leader. */
  #rejectOnLeaderChange<T>(response: Promise<T>): Promise<T> {
    const { leadership } = this.#options;
    const originalLeader = leadership.leader;
    return new Promise<T>((resolve, reject) => {
      const stopListening = leadership.onChange(() => {
        if (leadership.leader === originalLeader || leadership.leader === NO_NODE) return;
        stopListening();
        reject(new DomainError("leader-changed"));
      });
      response.finally(stopListening).then(resolve, reject);
    });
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
    for (const id of lessor.expired(clock.monotonicMs(), REVOKES_PER_TICK)) {
      // If a revocation fails, the lessor reports the lease as expired again a little later.
      const revocation = propose({ leaseRevoke: { ID: id } }, caller, leadership.context);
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
