import { isReadOnly } from "../../../state/apply/txn.ts";
import type { SpanAttributes } from "../../../lib/ports/tracer.ts";
import type {
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchRequest,
  WatchResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { MAX_STREAM_RENEWALS } from "../keep-alive-streams.ts";
import { watchStartKey } from "../watch/watch-permissions.ts";

/**
 * The maximum length of a key in a span. Thousands of spans may be waiting for a collector, and a key may be a megabyte
 * long.
 */
const MAX_KEY_BYTES = 1024;

/** The span of one request. It is a child of the call's span. */
export interface OperationSpan {
  readonly name: string;
  /** Returns the span's attributes, or undefined if this request gets no span. */
  attributes(request: unknown): SpanAttributes | undefined;
  /**
   * Checks whether a stream message is the response to the oldest request that has an open span. If this method is not
   * defined, the spans end when the call finishes.
   */
  endsSpan?(response: unknown): boolean;
  /** The requests of one stream that may be under way, if the handler has such a limit. */
  readonly maxOpenSpans?: number;
}

/**
 * The tracing span for each kind of request, keyed by gRPC method path. Names and attributes are those of etcd 3.7
 * (etcdserver/v3_server.go, v3rpc/watch.go).
 */
export const OPERATION_SPANS: Readonly<Record<string, OperationSpan>> = {
  "/etcdserverpb.KV/Range": { name: "range", attributes: rangeAttributes },
  "/etcdserverpb.KV/RangeStream": { name: "range_streaming", attributes: rangeStreamAttributes },
  "/etcdserverpb.KV/Put": { name: "put", attributes: ({ key }: PutRequest) => ({ key: keyToString(key) }) },
  "/etcdserverpb.KV/DeleteRange": { name: "delete_range", attributes: keyRangeAttributes },
  "/etcdserverpb.KV/Txn": { name: "txn", attributes: txnAttributes },
  "/etcdserverpb.KV/Compact": {
    name: "compact",
    attributes: ({ physical, revision }: CompactionRequest) => ({
      is_physical: physical,
      rev: toAttributeValue(revision),
    }),
  },
  "/etcdserverpb.Lease/LeaseGrant": {
    name: "lease_grant",
    attributes: ({ ID, TTL }: LeaseGrantRequest) => ({ id: toAttributeValue(ID), ttl: toAttributeValue(TTL) }),
  },
  "/etcdserverpb.Lease/LeaseRevoke": { name: "lease_revoke", attributes: leaseAttributes },
  "/etcdserverpb.Lease/LeaseKeepAlive": {
    name: "lease_renew",
    attributes: leaseAttributes,
    endsSpan: () => true,
    maxOpenSpans: MAX_STREAM_RENEWALS,
  },
  "/etcdserverpb.Watch/Watch": {
    name: "watch",
    attributes: watchAttributes,
    endsSpan: ({ created }: WatchResponse) => created,
  },
};

function keyRangeAttributes({ key, rangeEnd }: DeleteRangeRequest | RangeRequest): SpanAttributes {
  return { range_begin: keyToString(key), range_end: keyToString(rangeEnd) };
}

function rangeStreamAttributes(request: RangeRequest): SpanAttributes {
  const { revision, limit, countOnly } = request;
  return {
    ...keyRangeAttributes(request),
    rev: toAttributeValue(revision),
    limit: toAttributeValue(limit),
    count_only: countOnly,
  };
}

function rangeAttributes(request: RangeRequest): SpanAttributes {
  return { ...rangeStreamAttributes(request), keys_only: request.keysOnly };
}

function leaseAttributes({ ID }: LeaseRevokeRequest | LeaseKeepAliveRequest): SpanAttributes {
  return { id: toAttributeValue(ID) };
}

const OPERATION_TYPES = {
  requestRange: "range",
  requestPut: "put",
  requestDeleteRange: "delete_range",
  requestTxn: "txn",
} as const;

function txnAttributes(txn: TxnRequest): SpanAttributes {
  const { compare, success, failure } = txn;
  const first = success.find(({ request }) => request.case !== undefined)?.request.case;
  const put = success.find(({ request }) => request.case === "requestPut")?.request;
  return {
    compare_first_key: keyToString(compare.find(({ key }) => key.length > 0)?.key),
    success_first_key: keyToString(success.map(keyOf).find((key) => key !== undefined && key.length > 0)),
    success_first_type: first === undefined ? "" : OPERATION_TYPES[first],
    success_first_lease: put?.case === "requestPut" ? toAttributeValue(put.value.lease) : -1,
    compare_len: compare.length,
    success_len: success.length,
    failure_len: failure.length,
    read_only: isReadOnly(txn),
  };
}

function keyOf({ request }: RequestOp): Uint8Array | undefined {
  return request.case === "requestTxn" ? undefined : request.value?.key;
}

function watchAttributes({ requestUnion }: WatchRequest): SpanAttributes | undefined {
  if (requestUnion.case !== "createRequest") return undefined;
  const { rangeEnd, startRevision, progressNotify, prevKv, fragment } = requestUnion.value;
  return {
    key: keyToString(watchStartKey(requestUnion.value)),
    range_end: keyToString(rangeEnd),
    start_rev: toAttributeValue(startRevision),
    progress_notify: progressNotify,
    prev_kv: prevKv,
    fragment,
  };
}

function keyToString(key: Uint8Array = new Uint8Array()): string {
  return Buffer.from(key.subarray(0, MAX_KEY_BYTES)).toString();
}

/**
 * Converts a bigint, which OpenTelemetry's library does not accept. A value that a number would round, such as most
 * lease IDs, becomes a decimal string.
 */
function toAttributeValue(value: bigint): number | string {
  return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
}
