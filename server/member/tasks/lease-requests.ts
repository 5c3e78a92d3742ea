import type { Outcome } from "../../state/apply/outcome.ts";
import type { Caller } from "../../state/auth/caller.ts";
import { DomainError, type Fault } from "../../lib/base/domain-error.ts";
import { NO_NODE, type Index, type LeaseId } from "../../lib/base/ids.ts";
import type { Leadership } from "../../consensus/driver/leadership.ts";
import type { Replica } from "../data-dir/replica.ts";
import { RENEWAL_WINDOW_ELECTION_TIMEOUTS } from "../../state/lease/handover.ts";
import type { LeaseRenewalResult } from "../../state/lease/lessor.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { BatchedRenewal, LeaseTimeToLive, PeerCalls } from "../../lib/ports/network.ts";
import { pause } from "../../lib/ports/pause.ts";
import { PeerCallError } from "../../lib/ports/peer-call-error.ts";
import { SharedPause } from "../../lib/scheduling/shared-pause.ts";
import type { WorkQueue } from "../../lib/scheduling/work-queue.ts";
import type { AppliedIndex } from "./applied-index.ts";
import type { Command } from "./command.ts";
import type { Impairment } from "./impairment.ts";
import { NodeStats } from "./node-stats.ts";
import type { RequestContext } from "./proposals.ts";
import { RenewalForwarder } from "./renewal-forwarder.ts";

/** How long a lease request waits for committed entries to be applied (etcd's applyTimeout). */
const APPLY_TIMEOUT_MS = 1000;
/** The timeout of one request to the leader, which may itself wait for committed entries to be applied. */
const ATTEMPT_TIMEOUT_MS = 2 * APPLY_TIMEOUT_MS;
/** The poll interval while a request waits for a leader. */
const POLL_MS = 50;
/**
 * The retry interval while a request waits for an expired lease to be revoked, or for entries to be applied. It is
 * longer than `POLL_MS`, because thousands of leases may expire at once.
 */
const EXPIRED_RETRY_MS = 500;

/** Faults for which a retry would change nothing, or would make matters worse. */
const NON_RETRYABLE_FAULTS: ReadonlySet<Fault> = new Set(["lease-not-found", "too-many-requests"]);

export interface LeaseRequestsOptions {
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

/** Serves keep-alives and TTL requests on the leader. Other members forward them to the leader. */
export class LeaseRequests {
  readonly #options: LeaseRequestsOptions;
  readonly #stats: NodeStats;
  readonly #poll: SharedPause;
  /** The forwarder to the current leader. A new leader gets a new one, because it may run another release. */
  #forwarder: RenewalForwarder | undefined;
  /** Each function rejects one TTL request that waits for the leader. */
  readonly #forwardedTtlRequests = new Set<(error: Error) => void>();

  constructor(options: LeaseRequestsOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
    this.#poll = new SharedPause(options.clock, POLL_MS);
    const { leadership } = options;
    leadership.onChange(() => {
      if (leadership.leader === NO_NODE) return;
      this.#forwarder?.abandon();
      this.#forwarder = undefined;
      for (const reject of this.#forwardedTtlRequests) reject(new DomainError("leader-changed"));
      this.#forwardedTtlRequests.clear();
      this.#poll.end();
    });
  }

  /**
   * Renews a lease, and resolves with its new TTL in seconds. Fails with `lease-not-found`, `timeout` or `no-leader`.
   */
  renew(id: LeaseId, context: RequestContext): Promise<number> {
    return this.#runOnLeader(
      context,
      () => this.#renewLocally(id, context, () => pause(this.#options.clock, EXPIRED_RETRY_MS)),
      () => (this.#forwarder ??= this.#makeForwarder()).renew(id, context),
    );
  }

  #makeForwarder(): RenewalForwarder {
    const { clock, calls, replica, leadership } = this.#options;
    const { leader } = leadership;
    const peerUrls = (): readonly string[] => replica.machine.membership.member(leader)?.peerUrls ?? [];
    return new RenewalForwarder({ clock, calls, peerUrls, timeoutMs: ATTEMPT_TIMEOUT_MS });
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

  /**
   * Like `renewAsLeader`, for a batch. It leaves out a lease that would delay the others: an unknown one needs a read
   * index, and one with a checkpoint needs a log entry.
   */
  async renewBatchAsLeader(ids: readonly LeaseId[], context: RequestContext): Promise<readonly BatchedRenewal[]> {
    return (await this.#restartTtls(ids, context)).map((renewal) => {
      if (renewal.kind === "expired") return "expired";
      if (renewal.kind !== "renewed" || (renewal.hadCheckpoint && this.#options.hasCheckpoints)) return "left-out";
      this.#stats.leases.renewed++;
      return renewal.ttlSeconds;
    });
  }

  /** Renews a lease on the leader. If the lease has expired, it awaits `onExpired` and then checks again. */
  async #renewLocally(id: LeaseId, context: RequestContext, onExpired: () => Promise<void>): Promise<number> {
    for (;;) {
      const [renewal] = await this.#restartTtls([id], context);
      if (renewal?.kind === "renewed") {
        this.#stats.leases.renewed++;
        if (renewal.hadCheckpoint && this.#options.hasCheckpoints) await this.#clearCheckpoint(id);
        return renewal.ttlSeconds;
      }
      await (renewal?.kind === "expired" ? onExpired() : this.#waitUntilAuthoritative(id, this.#options.commitIndex));
    }
  }

  /**
   * Restarts the TTLs of the leases that the leader knows. Resolves once those renewals may be acknowledged.
   *
   * Outside the renewal window, that waits until a quorum has confirmed the leader. The TTLs restart before that wait,
   * so that the wait cannot make a lease expire, and again after it, because clients count from the response.
   */
  async #restartTtls(ids: readonly LeaseId[], context: RequestContext): Promise<readonly LeaseRenewalResult[]> {
    const { replica, clock, leadership, electionTimeoutMs, hasFastKeepAlive, commitIndex } = this.#options;
    const windowMs = RENEWAL_WINDOW_ELECTION_TIMEOUTS * electionTimeoutMs;
    let isConfirmedSinceArrival = false;
    for (;;) {
      if (context.isCancelled) throw new DomainError("canceled");
      if (hasFastKeepAlive !== true || !leadership.isConfirmedLeader) await this.#waitUntilApplied(commitIndex);
      const { lessor } = replica.machine;
      if (!lessor.isPrimary) throw new DomainError("not-primary-lessor");
      const nowMs = clock.monotonicMs();
      const renewals = ids.map((id) => lessor.renew(id, nowMs));
      if (isConfirmedSinceArrival || leadership.confirmation.ageMs < windowMs) return renewals;
      if (!renewals.some(({ kind }) => kind === "renewed")) return renewals;
      isConfirmedSinceArrival = await this.#tryConfirm();
    }
  }

  async #tryConfirm(): Promise<boolean> {
    try {
      await this.#options.leadership.confirmation.confirm();
      return true;
    } catch (error) {
      if (!(error instanceof DomainError)) throw error;
      await this.#poll.wait();
      return false;
    }
  }

  /** A checkpoint would shorten the renewed lease again after the next leader change. */
  async #clearCheckpoint(id: LeaseId): Promise<void> {
    const { propose, leadership } = this.#options;
    await propose({ leaseCheckpoint: { checkpoints: [{ ID: id, remainingTTL: 0n }] } }, undefined, leadership.context);
  }

  async timeToLive(id: LeaseId, withKeys: boolean, context: RequestContext): Promise<LeaseTimeToLive> {
    return this.#runOnLeader(
      context,
      () => this.timeToLiveAsLeader(id, withKeys),
      (urls, timeoutMs) =>
        this.#rejectOnLeaderChange(this.#options.calls.leaseTimeToLive(urls, id, withKeys, timeoutMs)),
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
    const { catchUp, replica } = this.#options;
    await this.#waitUntilApplied(commitIndex);
    const leaseExists = (): boolean => replica.machine.lessor.lookup(id) !== undefined;
    if (leaseExists()) return;
    await catchUp();
    if (!leaseExists()) throw new DomainError("lease-not-found");
  }

  /** Waits until this member is the confirmed leader, and has applied the entries that were committed by then. */
  async #waitUntilApplied(commitIndex: () => Index): Promise<void> {
    const { leadership, applied, clock } = this.#options;
    while (!leadership.isConfirmedLeader) {
      if (!leadership.isLeader) throw new DomainError("not-primary-lessor");
      await this.#poll.wait();
    }
    const isApplied = await applied.waitForWithTimeout(commitIndex(), APPLY_TIMEOUT_MS, clock);
    if (!isApplied) throw new DomainError("timeout-wait-applied");
  }

  /**
   * Runs a request locally if this member is the leader, and forwards it to the leader otherwise. Retries across leader
   * changes until the request times out. `forward` must reject as soon as there is a new leader, because a paused one
   * does not respond.
   */
  async #runOnLeader<T>(
    context: RequestContext,
    runLocally: () => Promise<T>,
    forward: (peerUrls: readonly string[], timeoutMs: number) => Promise<T>,
  ): Promise<T> {
    const { leadership, replica, clock, requestTimeoutMs } = this.#options;
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      let fault: Fault | undefined;
      try {
        if (leadership.isLeader) return await runLocally();
        const leader = leadership.leader === NO_NODE ? undefined : replica.machine.membership.member(leadership.leader);
        const timeoutMs = deadlineMs - clock.monotonicMs();
        if (leader && timeoutMs > 0) return await forward(leader.peerUrls, Math.min(timeoutMs, ATTEMPT_TIMEOUT_MS));
      } catch (error) {
        // A retry may get a different response, from another leader or from the same one. An error that is neither a
        // DomainError nor a PeerCallError is a bug.
        const isTransient =
          error instanceof DomainError ? !NON_RETRYABLE_FAULTS.has(error.fault) : error instanceof PeerCallError;
        if (!isTransient) throw error;
        if (error instanceof DomainError) fault = error.fault;
      }
      if (context.isCancelled) throw new DomainError("canceled");
      if (context.redirection && this.#options.impairment.cause !== undefined) throw context.redirection.refuse();
      if (clock.monotonicMs() >= deadlineMs) throw new DomainError("timeout");
      if (fault === "timeout-wait-applied") await pause(clock, EXPIRED_RETRY_MS);
      else if (fault !== "leader-changed") await this.#poll.wait();
    }
  }

  /** Resolves with the leader's response, or rejects with leader-changed as soon as another member becomes leader. */
  #rejectOnLeaderChange<T>(response: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#forwardedTtlRequests.add(reject);
      response.finally(() => this.#forwardedTtlRequests.delete(reject)).then(resolve, reject);
    });
  }
}
