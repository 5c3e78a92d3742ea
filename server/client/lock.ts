import type { MessageInitShape } from "@bufbuild/protobuf";
import type { LockRequestSchema, LockResponse } from "../lib/proto/gen/v3lock_pb.js";
import type { CallOptions } from "./calls.ts";
import type { LeaseClient } from "./kept-lease.ts";
import { acquireWithLease, type TurnOptions } from "./acquire-with-lease.ts";
import { encodeText } from "./text-bytes.ts";
import { realTiming, type Timing } from "./timing.ts";

/** The part of `Client` that a lock uses. */
export interface LockClient extends LeaseClient {
  readonly lock: {
    lock(request: MessageInitShape<typeof LockRequestSchema>, options?: CallOptions): Promise<LockResponse>;
  };
}

/**
 * A lock that you hold until you call `release` or the `lost` signal is aborted. With `await using`, the lock is
 * released at the end of the scope.
 */
export interface HeldLock extends AsyncDisposable {
  /**
   * A key that exists for as long as the lock is held. To write only while you hold the lock, make a transaction
   * conditional on this key.
   */
  readonly key: Uint8Array;
  readonly leaseId: bigint;
  /**
   * Aborted when the lock is released or may have been lost. Stop the protected work then, because another client may
   * acquire the lock.
   */
  readonly lost: AbortSignal;
  release(): Promise<void>;
}

/**
 * Waits for the lock `name` and acquires it. Waiters are served in the order of their arrival. The lock is shared with
 * all clients of the cluster, in any language.
 */
export async function acquireLock(
  client: LockClient,
  name: string,
  options: TurnOptions = {},
  timing: Timing = realTiming,
): Promise<HeldLock> {
  const nameBytes = encodeText(name);
  const sendLock = (lease: bigint, callOptions: CallOptions): Promise<LockResponse> =>
    client.lock.lock({ name: nameBytes, lease }, callOptions);
  const { lease, response } = await acquireWithLease(client, options, sendLock, timing);
  // Revoking the lease deletes the lock's key.
  const release = (): Promise<void> => lease.revoke();
  return { key: response.key, leaseId: lease.id, lost: lease.lost, release, [Symbol.asyncDispose]: release };
}
