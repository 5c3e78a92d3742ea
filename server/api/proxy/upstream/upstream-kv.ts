import { plainBytes } from "../../../lib/base/bytes.ts";
import { methodCodec } from "../../../client/calls.ts";
import {
  KV,
  type CompactionRequest,
  type CompactionResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type TxnRequest,
  type TxnResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { encodePut } from "../../../lib/proto/put-codec.ts";
import { encodeRange } from "../../../lib/proto/range-codec.ts";
import { changedByTxn } from "../keys/changed-keys.ts";
import type { KeyNamespace } from "../keys/key-namespace.ts";
import type { RevisionOrder } from "./revision-order.ts";
import type { Origin, Upstream } from "./upstream.ts";

/**
 * The cluster's KV API, with keys as the proxy's clients see them. `origin` is the client call on whose behalf a
 * request is sent.
 */
export interface UpstreamKv {
  range(request: RangeRequest, origin: Origin): Promise<RangeResponse>;
  put(request: PutRequest, origin: Origin): Promise<PutResponse>;
  deleteRange(request: DeleteRangeRequest, origin: Origin): Promise<DeleteRangeResponse>;
  txn(request: TxnRequest, origin: Origin): Promise<TxnResponse>;
  compact(request: CompactionRequest, origin: Origin): Promise<CompactionResponse>;
}

/** A response, or its encoding if the proxy has no reason to decode it. */
export type Relayed<Response> = Response | Uint8Array;

/** A KV whose responses go straight to the proxy's clients. */
export interface RelayingKv extends Pick<UpstreamKv, "txn" | "compact"> {
  range(request: RangeRequest, origin: Origin): Promise<Relayed<RangeResponse>>;
  put(request: PutRequest, origin: Origin): Promise<Relayed<PutResponse>>;
  deleteRange(request: DeleteRangeRequest, origin: Origin): Promise<Relayed<DeleteRangeResponse>>;
}

/** Creates a KV that passes the cluster's responses on unchanged. The cache needs those of transactions decoded. */
export function relayingKv(upstream: Upstream): RelayingKv {
  const range = { ...methodCodec(KV.method.range), encode: encodeRange, decode: plainBytes };
  const put = { ...methodCodec(KV.method.put), encode: encodePut, decode: plainBytes };
  const deleteRange = { ...methodCodec(KV.method.deleteRange), decode: plainBytes };
  return {
    ...upstreamKv(upstream, undefined, undefined),
    range: (request, origin) => upstream.call(range, request, origin),
    put: (request, origin) => upstream.call(put, request, origin),
    deleteRange: (request, origin) => upstream.call(deleteRange, request, origin),
  };
}

/**
 * Creates a KV that forwards to the cluster. It applies `namespace` if one is given, and uses `order`, if given, to
 * keep read revisions from decreasing.
 */
export function upstreamKv(
  upstream: Upstream,
  namespace: KeyNamespace | undefined,
  order: RevisionOrder | undefined,
): UpstreamKv {
  const { range, put, deleteRange, txn, compact } = KV.method;
  return {
    async range(request, origin) {
      const prefixed = namespace?.range(request) ?? request;
      const send = (): Promise<RangeResponse> => upstream.unary(range, prefixed, origin);
      const response = await (order?.read(send) ?? send());
      return namespace?.stripRange(response) ?? response;
    },
    async put(request, origin) {
      const response = await upstream.unary(put, namespace?.put(request) ?? request, origin);
      return namespace?.stripPut(response) ?? response;
    },
    async deleteRange(request, origin) {
      const response = await upstream.unary(deleteRange, namespace?.deleteRange(request) ?? request, origin);
      return namespace?.stripDeleteRange(response) ?? response;
    },
    async txn(request, origin) {
      const prefixed = namespace?.txn(request) ?? request;
      const send = (): Promise<TxnResponse> => upstream.unary(txn, prefixed, origin);
      const response = await (order && isReadOnly(request) ? order.read(send) : send());
      return namespace?.stripTxn(response) ?? response;
    },
    compact: (request, origin) => upstream.unary(compact, request, origin),
  };
}

/**
 * Checks whether a transaction is read-only and may therefore be retried. A transaction that writes must not be sent
 * twice.
 */
function isReadOnly(request: TxnRequest): boolean {
  return changedByTxn(request).length === 0;
}
