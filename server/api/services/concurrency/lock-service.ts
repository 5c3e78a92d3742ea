import { create } from "@bufbuild/protobuf";
import { DeleteRangeRequestSchema, RangeRequestSchema, type ResponseHeader } from "../../../lib/proto/gen/rpc_pb.js";
import {
  LockResponseSchema,
  UnlockResponseSchema,
  type Lock,
  type LockRequest,
} from "../../../lib/proto/gen/v3lock_pb.js";
import type { CallContext, Implementation } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import {
  queuePrefix,
  sessionLease,
  enqueue,
  cleanUpAfterFailure,
  waitForPredecessors,
  withFaultsAsUnknown,
  type QueueServices,
  type QueueEntry,
} from "./wait-queue.ts";
import { LongCall } from "../long-call.ts";
import { CallWatches } from "../watch/watch-feed.ts";

/**
 * etcd's Lock service. Clients queue under the lock's name (see `wait-queue.ts`), and the first in the queue holds the
 * lock (etcd api/v3lock, concurrency.Mutex).
 */
export function lockService(services: QueueServices): Implementation<typeof Lock> {
  return {
    async lock(request, call) {
      const { header, key } = await withFaultsAsUnknown(() => lock(services, request, new LongCall(call)));
      return create(LockResponseSchema, { key, ...(header && { header }) });
    },
    async unlock({ key }, call) {
      const deleteRequest = create(DeleteRangeRequestSchema, { key });
      const { header } = await withFaultsAsUnknown(() => services.kv.deleteRange(deleteRequest, call));
      return create(UnlockResponseSchema, { ...(header && { header }) });
    },
  };
}

async function lock(
  services: QueueServices,
  { name, lease }: LockRequest,
  call: CallContext,
): Promise<{ readonly header: ResponseHeader | undefined; readonly key: Uint8Array }> {
  const watches = new CallWatches(services, call);
  const prefix = queuePrefix(name);
  const session = await sessionLease(services, lease, call);
  const entry = await enqueue(services, { prefix, lease: session, value: new Uint8Array() }, call);
  if (!entry.first || entry.first.createRevision === entry.createRevision) return entry;
  try {
    await waitForPredecessors(services, prefix, entry.createRevision - 1n, { call, watches });
    return await requireKeyExists(services, entry, call);
  } catch (error) {
    const deleteRequest = create(DeleteRangeRequestSchema, { key: entry.key });
    await cleanUpAfterFailure(call, (cleanupCall) => services.kv.deleteRange(deleteRequest, cleanupCall));
    throw error;
  }
}

/** Checks that the waiter's key still exists. Its lease may have expired while the key was in the queue. */
async function requireKeyExists({ kv }: QueueServices, { key }: QueueEntry, call: CallContext) {
  const { header, kvs } = await kv.range(create(RangeRequestSchema, { key }), call);
  if (kvs.length === 0) throw new RpcError(Code.UNKNOWN, "mutex: session is expired");
  return { header, key };
}
