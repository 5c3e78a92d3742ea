import { Code, RpcError } from "../lib/rpc/status.ts";
import { Backoff } from "./backoff.ts";
import type { CallOptions } from "./calls.ts";
import { KeptLease, type LeaseClient } from "./kept-lease.ts";
import { isTransientFailure } from "./transient-failure.ts";
import type { Timing } from "./timing.ts";

/** Options for acquiring a lock or the leadership of an election. */
export interface TurnOptions {
  /**
   * The TTL of the lease behind the lock or leadership. If this process dies, the server releases the lock or
   * leadership after this time. Defaults to 15 seconds.
   */
  readonly ttlSeconds?: number;
  /** Cancels the wait. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** An acquired lock or leadership: the server's response, and the lease that holds it. */
export interface Acquisition<T> {
  readonly lease: KeptLease;
  readonly response: T;
}

const DEFAULT_TTL_SECONDS = 15;

/**
 * Grants a lease and makes a call that blocks on the server until a lock or leadership is acquired.
 *
 * After a transient failure, a timeout or the loss of the lease, the call is repeated with a new lease. The old lease
 * cannot be reused, because a member that loses the client's connection deletes the key for that lease at an unknown
 * time.
 */
export async function acquireWithLease<T>(
  client: LeaseClient,
  { ttlSeconds = DEFAULT_TTL_SECONDS, signal }: TurnOptions,
  call: (leaseId: bigint, options: CallOptions) => Promise<T>,
  timing: Timing,
): Promise<Acquisition<T>> {
  const backoff = new Backoff();
  for (;;) {
    signal?.throwIfAborted();
    let lease: KeptLease | undefined;
    try {
      lease = await KeptLease.grant(client, { ttlSeconds }, timing);
      const abortSignal = signal === undefined ? lease.lost : AbortSignal.any([signal, lease.lost]);
      return { lease, response: await call(lease.id, { timeoutMs: Infinity, signal: abortSignal }) };
    } catch (error) {
      const isLeaseLost = lease?.lost.aborted === true;
      // If the revocation fails, the lease still expires, because it is not renewed.
      await lease?.revoke().catch(() => {});
      signal?.throwIfAborted();
      if (!isLeaseLost && !isTransientFailure(error) && !isDeadlineExceeded(error)) throw error;
    }
    await timing.sleep(backoff.next(), signal);
  }
}

/**
 * Checks for a timeout. A request that was in flight when the leader failed never gets a response. If it did grant a
 * lease, that lease expires unused.
 */
function isDeadlineExceeded(error: unknown): boolean {
  return error instanceof RpcError && error.code === Code.DEADLINE_EXCEEDED;
}
