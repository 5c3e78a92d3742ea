import { byteString, type ByteString } from "../../../lib/base/byte-string.ts";
import { Event_EventType as EventType, type KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import type { KeyInterval } from "../keys/key-namespace.ts";
import { requestRevokeTxn, isRevokeRequested } from "./leasing-txns.ts";
import type { Origin } from "../upstream/upstream.ts";
import type { UpstreamKv } from "../upstream/upstream-kv.ts";
import { watchFrom } from "../watch/watch-from.ts";
import type { OpenWatch } from "../watch/watch-ranges.ts";

/** The maximum number of revoke requests that are sent concurrently for one interval of a write. */
const MAX_CONCURRENT_REVOKES = 32;

/**
 * The leasing keys of other proxies that a read of `interval` found at `revision`. A leasing key records that a proxy
 * owns a key and may serve it from its cache.
 */
export interface OtherProxiesKeys {
  readonly interval: KeyInterval;
  readonly leasingKeys: readonly KeyValue[];
  readonly revision: bigint;
}

/**
 * Requests that the owners release these keys, and waits until they have done so. If an owner does not respond, the
 * wait lasts until its lease expires. A compaction can end the wait early, and other proxies may acquire the keys
 * again, so the caller must check the ownership again.
 */
export async function revokeOwnership(
  otherProxiesKeys: OtherProxiesKeys,
  { kv, openWatch }: { readonly kv: UpstreamKv; readonly openWatch: OpenWatch },
  origin: Origin,
): Promise<void> {
  const toRevoke = otherProxiesKeys.leasingKeys.filter((leasingKey) => !isRevokeRequested(leasingKey));
  for (let offset = 0; offset < toRevoke.length; offset += MAX_CONCURRENT_REVOKES) {
    const batch = toRevoke.slice(offset, offset + MAX_CONCURRENT_REVOKES);
    await Promise.all(batch.map((leasingKey) => kv.txn(requestRevokeTxn(leasingKey), origin)));
  }
  await waitForDeletion(otherProxiesKeys, openWatch, origin);
}

/**
 * Resolves when all of the leasing keys have been deleted since they were read, or when a compaction makes that
 * impossible to determine.
 */
async function waitForDeletion(
  { interval, leasingKeys, revision }: OtherProxiesKeys,
  openWatch: OpenWatch,
  origin: Origin,
) {
  const remaining = new Set<ByteString>(leasingKeys.map(({ key }) => byteString(key)));
  const outcome = Promise.withResolvers<void>();
  const start = { from: revision + 1n, token: origin.metadata("token") };
  const watch = watchFrom(openWatch, interval, start, ({ events, canceled, compactRevision, cancelReason }) => {
    for (const { type, kv } of events) if (kv && type === EventType.DELETE) remaining.delete(byteString(kv.key));
    // Compacted events are never delivered, so the caller must read the leasing keys again.
    if (remaining.size === 0 || compactRevision > 0n) outcome.resolve();
    else if (canceled) outcome.reject(watchRefusedError(cancelReason));
  });
  origin.onCancelled(() =>
    outcome.reject(
      new RpcError(Code.CANCELED, "the call was canceled while waiting for another proxy to release a key"),
    ),
  );
  try {
    await outcome.promise;
  } finally {
    watch.close();
  }
}

function watchRefusedError(reason: string): RpcError {
  return new RpcError(Code.FAILED_PRECONDITION, `cannot watch the leasing keys: ${reason}`);
}
