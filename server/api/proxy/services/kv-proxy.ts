import { toBinary, type DescMessage } from "@bufbuild/protobuf";
import {
  DeleteRangeResponseSchema,
  KV,
  PutResponseSchema,
  RangeResponseSchema,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { decodeTxn } from "../../../lib/proto/nested-requests.ts";
import { decodePut } from "../../../lib/proto/put-codec.ts";
import { decodeRange } from "../../../lib/proto/range-codec.ts";
import { bindService, type BoundMethod, type Implementation } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import { tokenOf } from "../../../lib/rpc/token-of.ts";
import { changedByTxn } from "../keys/changed-keys.ts";
import { NO_END, type KeyInterval } from "../keys/key-namespace.ts";
import { MAX_AGE_MS, RangeCache, type PendingRange } from "./range-cache.ts";
import type { Origin } from "../upstream/upstream.ts";
import type { RelayingKv } from "../upstream/upstream-kv.ts";

/** The statistics of the range cache. */
export interface CacheCounts {
  hits: number;
  misses: number;
  readonly keys: number;
}

type KvService = RelayingKv & Pick<Implementation<typeof KV>, "rangeStream">;

/** The KV service of a proxy and the statistics of its cache. */
export interface KvProxy {
  readonly service: KvService;
  readonly counts: CacheCounts;
}

/**
 * Creates the proxy's KV service. It forwards requests to the cluster, and serves serializable reads from a cache of
 * earlier responses when it can.
 */
export function kvProxy(kv: RelayingKv, maxAgeMs = MAX_AGE_MS): KvProxy {
  const cache = new RangeCache({ maxAgeMs });
  const counts = {
    hits: 0,
    misses: 0,
    get keys() {
      return cache.size;
    },
  };
  const service: KvService = {
    async range(request, call) {
      if (!mayCache(call)) return kv.range(request, call);
      if (request.serializable) {
        const cached = countCacheLookup(() => cache.get(request), counts);
        if (cached) return cached;
      }
      const pending = cache.begin(request);
      try {
        const response = await kv.range(request, call);
        pending.store(response);
        return response;
      } finally {
        pending.discard();
      }
    },
    rangeStream: () => {
      throw new RpcError(Code.UNIMPLEMENTED, "RangeStream is not implemented by the proxy: use Range");
    },
    put: (request, call) => {
      const keys = { key: request.key, rangeEnd: NO_END };
      return withInvalidation(cache, [keys], () => kv.put(request, call));
    },
    deleteRange: (request, call) => withInvalidation(cache, [request], () => kv.deleteRange(request, call)),
    async txn(request, call) {
      // A comparison may reveal that a cached key is stale, so invalidate the compared keys to be safe.
      for (const compare of request.compare) cache.invalidate(compare);
      const reads = new TxnReads(cache, request, mayCache(call));
      try {
        const response = await withInvalidation(cache, changedByTxn(request), () => kv.txn(request, call));
        reads.store(response);
        return response;
      } finally {
        reads.discard();
      }
    },
    async compact(request, call) {
      const response = await kv.compact(request, call);
      cache.compact(request.revision);
      return response;
    },
  };
  return { service, counts };
}

/** Binds the service with encoders that accept relayed responses. */
export function bindKvProxy(service: KvService): readonly BoundMethod[] {
  return bindService(KV, service as Implementation<typeof KV>, {
    "/etcdserverpb.KV/Range": { decode: decodeRange, encode: relayedEncoder(RangeResponseSchema) },
    "/etcdserverpb.KV/Put": { decode: decodePut, encode: relayedEncoder(PutResponseSchema) },
    "/etcdserverpb.KV/DeleteRange": { encode: relayedEncoder(DeleteRangeResponseSchema) },
    "/etcdserverpb.KV/Txn": { decode: decodeTxn },
  });
}

function relayedEncoder(schema: DescMessage): (response: unknown) => Uint8Array {
  return (response) => (response instanceof Uint8Array ? response : toBinary(schema, response as never));
}

/** Only the cluster knows whether a token's user may still read the keys. */
function mayCache(call: Origin): boolean {
  return tokenOf(call) === undefined;
}

/** Runs a cache lookup and counts it as a hit or a miss. A `compacted` error from the cache counts as a hit. */
function countCacheLookup<T>(get: () => T | undefined, counts: CacheCounts): T | undefined {
  let isHit = true;
  try {
    const cached = get();
    isHit = cached !== undefined;
    return cached;
  } finally {
    if (isHit) counts.hits++;
    else counts.misses++;
  }
}

/**
 * Runs a write, and invalidates its keys both before and after it. A read during the write may have returned the old
 * state.
 */
async function withInvalidation<T>(
  cache: RangeCache,
  changed: readonly KeyInterval[],
  change: () => Promise<T>,
): Promise<T> {
  for (const keys of changed) cache.invalidate(keys);
  try {
    return await change();
  } finally {
    for (const keys of changed) cache.invalidate(keys);
  }
}

/**
 * Caches the range results of a read-only transaction. A transaction that writes is not cached, because its reads may
 * precede its writes.
 */
class TxnReads {
  readonly #success: readonly (PendingRange | undefined)[];
  readonly #failure: readonly (PendingRange | undefined)[];

  constructor(cache: RangeCache, request: TxnRequest, isCacheable: boolean) {
    const shouldCache = isCacheable && changedByTxn(request).length === 0;
    const begin = ({ request: operation }: RequestOp): PendingRange | undefined =>
      shouldCache && operation.case === "requestRange" ? cache.begin(operation.value) : undefined;
    this.#success = request.success.map(begin);
    this.#failure = request.failure.map(begin);
  }

  store({ succeeded, responses }: TxnResponse): void {
    const branch = succeeded ? this.#success : this.#failure;
    for (const [index, { response }] of responses.entries()) {
      if (response.case === "responseRange") branch[index]?.store(response.value);
    }
  }

  discard(): void {
    for (const pending of [...this.#success, ...this.#failure]) pending?.discard();
  }
}
