import type { Timing } from "../../../client/timing.ts";
import { Event_EventType as EventType, type Event } from "../../../lib/proto/gen/kv_pb.js";
import type { RangeRequest, RangeResponse, TxnResponse } from "../../../lib/proto/gen/rpc_pb.js";
import type { LeasedKeys } from "./leased-keys.ts";
import type { LeasingLayout } from "./leasing-layout.ts";
import { acquireTxn, isRevokeRequested, releaseTxn } from "./leasing-txns.ts";
import { singleKeyResponse } from "./owned-range.ts";
import { NO_ORIGIN, originWith, type Origin } from "../upstream/upstream.ts";
import type { UpstreamKv } from "../upstream/upstream-kv.ts";

/** The delay before retrying the release of a key. */
const RELEASE_RETRY_MS = 500;

/** The dependencies of a `KeyOwner`. */
export interface KeyOwnerDependencies {
  readonly kv: UpstreamKv;
  readonly keys: LeasedKeys;
  readonly layout: LeasingLayout;
  readonly timing: Timing;
  /** Returns this proxy's session lease, or undefined while it has none and may not own keys. */
  readonly leaseId: () => bigint | undefined;
}

/**
 * Acquires and releases keys. This is the owner's side of etcd's leasing protocol, in which a proxy may serve the keys
 * that it owns from its cache.
 *
 * The proxy acquires a key by creating a leasing key, which records the owner. Another proxy that needs to write the
 * key first writes a revoke request into that leasing key.
 */
export class KeyOwner {
  readonly #dependencies: KeyOwnerDependencies;

  constructor(dependencies: KeyOwnerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Reads a key, and acquires it if it has no other owner. */
  async acquire(request: RangeRequest, leaseId: bigint, origin: Origin): Promise<RangeResponse> {
    const { kv, keys, layout } = this.#dependencies;
    const { key } = request;
    const acquisition = keys.beginAcquisition(key);
    try {
      const txn = acquireTxn(key, layout.leasingKey(key), leaseId);
      // Other reads wait for this acquisition too, so canceling this caller must not cancel it.
      const response = await kv.txn(txn, originWith({ hasleader: origin.metadata("hasleader") }));
      const found = rangeResponseAt(response, 0)?.kvs[0];
      const revision = ownershipRevision(response, leaseId);
      if (revision === undefined) keys.postpone(key);
      else acquisition.commit(revision, found);
      return singleKeyResponse(request, found, response.header);
    } catch {
      // Fall back to a plain read on any error. A cluster that rejects this write may still serve reads.
      keys.postpone(key);
      return await kv.range(request, origin);
    } finally {
      acquisition.finish();
    }
  }

  /**
   * Releases a key whose leasing key was created at `revision`. Resolves when that leasing key is deleted or the
   * session has ended.
   */
  async release(key: Uint8Array, revision: bigint): Promise<void> {
    const { kv, keys, layout, timing, leaseId } = this.#dependencies;
    const sessionLeaseId = leaseId();
    const release = keys.beginRelease(key, revision);
    const isSameSession = (): boolean => sessionLeaseId !== undefined && leaseId() === sessionLeaseId;
    try {
      while (isSameSession()) {
        try {
          await kv.txn(releaseTxn(layout.leasingKey(key), revision), NO_ORIGIN);
          return;
        } catch {
          await timing.sleep(RELEASE_RETRY_MS);
        }
      }
    } finally {
      release.finish();
    }
  }

  /**
   * Handles events on leasing keys. A revoke request makes this proxy release the key, and a deletion ends its
   * ownership.
   */
  onEvents(events: readonly Event[]): void {
    const { keys, layout, leaseId } = this.#dependencies;
    for (const { type, kv } of events) {
      const key = kv && layout.keyOf(kv.key);
      if (!key) continue;
      if (type === EventType.DELETE) {
        keys.endOwnership(key, kv.modRevision - 1n);
      } else if (isRevokeRequested(kv) && kv.lease === leaseId()) {
        keys.postpone(key);
        void this.release(key, kv.createRevision);
      }
    }
  }
}

/** Returns the create revision of this session's leasing key, or undefined if this proxy does not own the key. */
function ownershipRevision(response: TxnResponse, leaseId: bigint): bigint | undefined {
  if (response.succeeded) return response.header?.revision;
  // An earlier attempt may have succeeded even though its response was lost.
  const leasingRecord = rangeResponseAt(response, 1)?.kvs[0];
  const hasLease = (rangeResponseAt(response, 0)?.kvs[0]?.lease ?? 0n) !== 0n;
  return leasingRecord?.lease === leaseId && !isRevokeRequested(leasingRecord) && !hasLease
    ? leasingRecord.createRevision
    : undefined;
}

function rangeResponseAt({ responses }: TxnResponse, index: number): RangeResponse | undefined {
  const response = responses[index]?.response;
  return response?.case === "responseRange" ? response.value : undefined;
}
