import { messageOf } from "../../../lib/base/message-of.ts";
import { isTransientFailure } from "../../../client/transient-failure.ts";
import { renewalPeriodMs } from "../../../client/renewal-period.ts";
import type { Timing } from "../../../client/timing.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { KeyInterval } from "../keys/key-namespace.ts";
import type { SessionLeases } from "../upstream/session-leases.ts";
import { watchFrom } from "../watch/watch-from.ts";
import type { OpenWatch } from "../watch/watch-ranges.ts";

/**
 * The TTL of the lease that all of a proxy's leasing keys are attached to. A leasing key records that the proxy owns a
 * key and may serve it from its cache. etcd's sessions use the same TTL.
 */
const TTL_SECONDS = 60;
/**
 * The proxy treats the lease as expired this much earlier than the cluster would, because clocks run at different
 * speeds.
 */
const CLOCK_DRIFT_MS = 500;
/** The delay before retrying a lease renewal or the start of a session. */
const RETRY_PAUSE_MS = 1000;
/** How often a session asks whether the cluster still serves callers without a user. etcd ends no watch to say so. */
export const ACCESS_CHECK_MS = 500;
/** How long a shutdown waits for the cluster to revoke the lease. */
const CLOSE_TIMEOUT_MS = 2000;

/** The dependencies and callbacks of a leasing session. */
export interface LeasingSessionOptions {
  readonly leases: SessionLeases;
  readonly openWatch: OpenWatch;
  /** The interval that contains all leasing keys. */
  readonly keys: KeyInterval;
  /** Rejects if the cluster does not allow unauthenticated reads. */
  readonly checkReadAccess: () => Promise<unknown>;
  readonly timing: Timing;
  readonly logger: Logger;
  /** Called with the events on leasing keys, from the start of the session. */
  readonly onEvents: (events: readonly Event[]) => void;
  /** Called when the session ends, after which the proxy owns no keys. */
  readonly onEnd: () => void;
}

interface Session {
  readonly leaseId: bigint;
  /** The cluster keeps the lease at least until this time. */
  aliveUntilMs: number;
}

/**
 * Maintains a proxy's session, which consists of a lease and a watch. The lease shows that the proxy is alive. The
 * watch delivers revoke requests, with which other proxies request the release of a key.
 *
 * If the lease or the watch is lost, the proxy loses all its keys and starts a new session. The lease counts as lost as
 * soon as it may have expired, even without confirmation from the cluster.
 */
export class LeasingSession {
  readonly #options: LeasingSessionOptions;
  readonly #closeController = new AbortController();
  readonly #ended: Promise<void>;
  #session: Session | undefined;

  constructor(options: LeasingSessionOptions) {
    this.#options = options;
    this.#ended = this.#run();
  }

  /** The session's lease ID, or undefined if there is no session or its lease may have expired. */
  get leaseId(): bigint | undefined {
    const session = this.#session;
    return session && this.#options.timing.nowMs() < session.aliveUntilMs ? session.leaseId : undefined;
  }

  /** Releases all keys. Resolves when the cluster has revoked the lease, or when that fails or times out. */
  async close(): Promise<void> {
    this.#closeController.abort();
    await Promise.race([this.#ended, this.#options.timing.sleep(CLOSE_TIMEOUT_MS)]);
  }

  async #run(): Promise<void> {
    const { timing, logger } = this.#options;
    const { signal } = this.#closeController;
    let lastLoggedError = "";
    while (!signal.aborted) {
      try {
        const reason = await this.#runSession();
        lastLoggedError = "";
        if (!signal.aborted) logger.warn("the leasing session ended; starting a new one", { reason });
      } catch (error) {
        // With authentication enabled, this can fail indefinitely, so a repeated error is logged only once.
        const reason = messageOf(error);
        if (reason !== lastLoggedError) logger.warn("failed to start a leasing session; retrying", { error: reason });
        lastLoggedError = reason;
      }
      await timing.sleep(RETRY_PAUSE_MS, signal);
    }
  }

  /** Runs one session until its lease or watch is lost, and returns the reason. */
  async #runSession(): Promise<string> {
    const { leases, checkReadAccess, timing, logger, onEnd } = this.#options;
    await checkReadAccess();
    const requestedAtMs = timing.nowMs();
    const { leaseId, ttlSeconds, revision } = await leases.grant(TTL_SECONDS);
    const session = { leaseId, aliveUntilMs: aliveUntil(requestedAtMs, ttlSeconds) };
    const sessionAbort = new AbortController();
    const signal = AbortSignal.any([sessionAbort.signal, this.#closeController.signal]);
    const watch = this.#watch(revision + 1n);
    this.#session = session;
    logger.info("started a leasing session", { lease: leaseId.toString(16), "lease-ttl": ttlSeconds });
    try {
      return await Promise.race([watch.ended, this.#keepAlive(session, signal), this.#checkAccess(signal)]);
    } catch (error) {
      return messageOf(error);
    } finally {
      sessionAbort.abort();
      this.#session = undefined;
      watch.close();
      onEnd();
      // Revoke the lease so that other proxies need not wait for it to expire. A failure only delays them.
      await Promise.race([leases.revoke(leaseId).catch(() => undefined), timing.sleep(RETRY_PAUSE_MS)]);
    }
  }

  /** Rejects once the cluster refuses a read. While it is unreachable, the lease limits the session. */
  async #checkAccess(signal: AbortSignal): Promise<string> {
    const { checkReadAccess, timing } = this.#options;
    for (;;) {
      await timing.sleep(ACCESS_CHECK_MS, signal);
      if (signal.aborted) return "the proxy is shutting down";
      await checkReadAccess().catch((error: unknown) => {
        if (!isTransientFailure(error)) throw error;
      });
    }
  }

  /** Renews the lease until it is lost or the signal aborts, and returns the reason. */
  async #keepAlive(session: Session, signal: AbortSignal): Promise<string> {
    const { timing } = this.#options;
    for (;;) {
      await timing.sleep(renewalPeriodMs(TTL_SECONDS), signal);
      if (signal.aborted) return "the proxy is shutting down";
      const expired = timing.sleep(session.aliveUntilMs - timing.nowMs(), signal).then(() => undefined);
      const renewed = await Promise.race([this.#renewWithRetry(session.leaseId, signal), expired]);
      // A late renewal does not count, because revoke requests that arrived after the deadline were ignored.
      const isLate = timing.nowMs() >= session.aliveUntilMs;
      if (!renewed || isLate) return "the cluster did not renew the lease in time";
      if (renewed.ttlSeconds <= 0) return "the lease expired or was revoked";
      session.aliveUntilMs = aliveUntil(renewed.requestedAtMs, renewed.ttlSeconds);
    }
  }

  /** Renews the lease, retrying after transient errors. Returns undefined if the signal aborts first. */
  async #renewWithRetry(
    leaseId: bigint,
    signal: AbortSignal,
  ): Promise<{ readonly requestedAtMs: number; readonly ttlSeconds: number } | undefined> {
    const { leases, checkReadAccess, timing } = this.#options;
    while (!signal.aborted) {
      try {
        const requestedAtMs = timing.nowMs();
        await checkReadAccess();
        return { requestedAtMs, ttlSeconds: await leases.renew(leaseId) };
      } catch (error) {
        if (!isTransientFailure(error)) throw error;
      }
      await timing.sleep(RETRY_PAUSE_MS, signal);
    }
    return undefined;
  }

  #watch(from: bigint): { readonly ended: Promise<string>; close(): void } {
    const { openWatch, keys, onEvents } = this.#options;
    const ended = Promise.withResolvers<string>();
    const watch = watchFrom(openWatch, keys, { from, token: undefined }, ({ events, canceled, cancelReason }) => {
      onEvents(events);
      if (canceled) ended.resolve(`the watch on the leasing keys was canceled: ${cancelReason}`);
    });
    return { ended: ended.promise, close: () => watch.close() };
  }
}

function aliveUntil(requestedAtMs: number, ttlSeconds: number): number {
  return requestedAtMs + ttlSeconds * 1000 - CLOCK_DRIFT_MS;
}
