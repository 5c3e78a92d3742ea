import { create } from "@bufbuild/protobuf";
import { must } from "../../../lib/base/assert.ts";
import { concatBytes } from "../../../lib/base/bytes.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Node } from "../../../member/assembly/node.ts";
import { Event_EventType as EventType, type KeyValue } from "../../../lib/proto/gen/kv_pb.js";
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
  LeaseGrantRequestSchema,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  RangeRequestSchema,
  TxnRequestSchema,
  type KV,
  type Lease,
  type RangeRequest,
  type ResponseHeader,
  type TxnResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { statusOf } from "../../../lib/rpc/fault-status.ts";
import type { CallContext, Implementation } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import type { Access } from "../access.ts";
import type { CallWatches } from "../watch/watch-feed.ts";

/**
 * The TTL of the lease that is granted when a client provides no lease of its own. That lease is not kept alive (etcd's
 * concurrency.NewSession).
 */
const SESSION_TTL_SECONDS = 60n;

/**
 * The services on which a wait queue is built. Locks and elections are wait queues: each waiter puts a leased key under
 * a common prefix, and the keys are ordered by create revision. A queue makes only ordinary client requests, with the
 * caller's own permissions.
 */
export interface QueueServices {
  readonly node: Node;
  readonly access: Access;
  readonly kv: Implementation<typeof KV>;
  readonly lease: Implementation<typeof Lease>;
}

/** A waiter's key in a wait queue. */
export interface QueueEntry {
  readonly key: Uint8Array;
  /** The key with the lowest create revision is first in the queue. */
  readonly createRevision: bigint;
  /** The key's value, if the key already existed. */
  readonly existingValue: Uint8Array | undefined;
  readonly header: ResponseHeader | undefined;
  /** The first key in the queue. */
  readonly first: KeyValue | undefined;
}

/** Returns `name/`. All keys under that prefix form one queue. */
export function queuePrefix(name: Uint8Array): Uint8Array {
  return concatBytes([name, Uint8Array.of(0x2f)]);
}

/** Returns the client's lease ID, or grants a new lease if the ID is 0. */
export async function sessionLease({ lease }: QueueServices, id: bigint, call: CallContext): Promise<bigint> {
  if (id !== 0n) return id;
  const granted = await lease.leaseGrant(create(LeaseGrantRequestSchema, { TTL: SESSION_TTL_SECONDS }), call);
  return granted.ID;
}

/** Adds a key, named after the lease, to the end of the queue. If that key already exists, it keeps its position. */
export async function enqueue(
  { kv }: QueueServices,
  { prefix, lease, value }: { readonly prefix: Uint8Array; readonly lease: bigint; readonly value: Uint8Array },
  call: CallContext,
): Promise<QueueEntry> {
  const key = concatBytes([prefix, new TextEncoder().encode(lease.toString(16))]);
  const first = { request: { case: "requestRange" as const, value: firstWaiterRequest(prefix) } };
  const txn = create(TxnRequestSchema, {
    compare: [isCreatedAt(key, 0n)],
    success: [{ request: { case: "requestPut", value: { key, value, lease } } }, first],
    failure: [{ request: { case: "requestRange", value: { key } } }, first],
  });
  const { header, succeeded, responses } = await kv.txn(txn, call);
  const [existing] = rangeResultAt(responses, 0);
  return {
    key,
    header,
    createRevision: succeeded ? must(header).revision : must(existing).createRevision,
    existingValue: succeeded ? undefined : must(existing).value,
    first: rangeResultAt(responses, 1)[0],
  };
}

/**
 * Resolves when the queue has no key left that was created at or before `maxCreateRevision`. Rejects if the call is
 * canceled.
 */
export async function waitForPredecessors(
  { kv }: QueueServices,
  prefix: Uint8Array,
  maxCreateRevision: bigint,
  { call, watches }: { readonly call: CallContext; readonly watches: CallWatches },
): Promise<void> {
  for (;;) {
    const predecessorRequest = create(RangeRequestSchema, {
      ...queueRange(prefix),
      limit: 1n,
      sortTarget: SortTarget.CREATE,
      sortOrder: SortOrder.DESCEND,
      maxCreateRevision,
    });
    const { header, kvs } = await kv.range(predecessorRequest, call);
    const [predecessor] = kvs;
    if (!predecessor) return;
    const keys = { key: predecessor.key, rangeEnd: new Uint8Array() };
    await watches.withFeed(keys, Number(must(header).revision), async (feed) => {
      while ((await feed.next()).type !== EventType.DELETE);
    });
  }
}

/** Returns a Range request for the first key in a queue. */
export function firstWaiterRequest(prefix: Uint8Array): RangeRequest {
  const order = { limit: 1n, sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND };
  return create(RangeRequestSchema, { ...queueRange(prefix), ...order });
}

/** Returns the range of all keys in a queue. */
export function queueRange(prefix: Uint8Array): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  return { key: prefix, rangeEnd: endOfPrefix(prefix) };
}

/**
 * Returns a compare that holds while the key has the given create revision. With 0, it holds if the key does not exist.
 */
export function isCreatedAt(key: Uint8Array, createRevision: bigint) {
  const targetUnion = { case: "createRevision" as const, value: createRevision };
  return { key, target: CompareTarget.CREATE, result: CompareResult.EQUAL, targetUnion };
}

/**
 * Returns the first key after all keys with this prefix. A queue's prefix ends with a slash, so such a key always
 * exists.
 */
function endOfPrefix(prefix: Uint8Array): Uint8Array {
  const end = prefix.slice();
  end[end.length - 1] = (end.at(-1) ?? 0) + 1;
  return end;
}

function rangeResultAt(responses: TxnResponse["responses"], position: number): readonly KeyValue[] {
  const response = responses[position]?.response;
  return response?.case === "responseRange" ? response.value.kvs : [];
}

/**
 * Converts every fault to status Unknown, and keeps its message. etcd behaves this way because its Lock and Election
 * services are clients of their own server. A tenant's quota, which etcd lacks, keeps its status.
 */
export async function withFaultsAsUnknown<T>(run: () => T | Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    const status = error instanceof DomainError && error.fault !== "quota-exceeded" ? statusOf(error) : undefined;
    if (status) throw new RpcError(Code.UNKNOWN, status.message, { cause: error });
    throw error;
  }
}

/**
 * Calls `remove` to delete the key that a failed call left behind, on a best-effort basis. If the removal fails, the
 * key is deleted when its lease expires. The removal uses the caller's credentials in a context that is never canceled,
 * because no new work is started for a canceled call.
 */
export async function cleanUpAfterFailure(
  call: CallContext,
  remove: (cleanupCall: CallContext) => unknown,
): Promise<void> {
  const cleanupCall: CallContext = {
    metadata: (key) => call.metadata(key),
    peerCommonName: () => call.peerCommonName(),
    audit: call.audit,
    login: call.login,
    isCancelled: false,
    onCancelled: () => undefined,
  };
  try {
    await remove(cleanupCall);
  } catch (error) {
    if (!(error instanceof DomainError)) throw error;
  }
}
