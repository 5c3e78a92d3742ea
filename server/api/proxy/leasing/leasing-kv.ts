import { create } from "@bufbuild/protobuf";
import { realTiming, type Timing } from "../../../client/timing.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import {
  DeleteRangeResponseSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RequestOpSchema,
  TxnResponseSchema,
  type RequestOp,
  type ResponseHeader,
} from "../../../lib/proto/gen/rpc_pb.js";
import { changedByTxn } from "../keys/changed-keys.ts";
import { KeyOwner } from "./key-owner.ts";
import { LeasedKeys } from "./leased-keys.ts";
import { LeasingLayout } from "./leasing-layout.ts";
import { LeasingSession } from "./leasing-session.ts";
import { LeasingWrites } from "./leasing-writes.ts";
import { isSingleKeyRead, singleKeyResponse } from "./owned-range.ts";
import { evaluateTxnLocally, type OwnedKeyLookup } from "./owned-txn.ts";
import type { SessionLeases } from "../upstream/session-leases.ts";
import { NO_ORIGIN, type Origin } from "../upstream/upstream.ts";
import type { UpstreamKv } from "../upstream/upstream-kv.ts";
import type { OpenWatch } from "../watch/watch-ranges.ts";

/** The configuration and dependencies of a leasing KV. */
export interface LeasingKvOptions {
  readonly kv: UpstreamKv;
  /** Opens watches in the same key space that `kv` uses. */
  readonly openWatch: OpenWatch;
  readonly leases: SessionLeases;
  /**
   * The prefix that turns a key into its leasing key, which records the key's owner. Proxies with the same prefix
   * respect each other's ownership.
   */
  readonly prefix: string;
  readonly logger: Logger;
  readonly timing?: Timing;
}

/** A KV that owns and caches some of its keys until it is closed. */
export interface LeasingKv {
  readonly kv: UpstreamKv;
  /** Releases all keys, so that other proxies need not wait for the lease to expire. */
  close(): Promise<void>;
}

/**
 * Wraps the cluster's KV with the protocol of etcd's leasing package (--experimental-leasing-prefix).
 *
 * On a linearizable read of a single key, this proxy tries to become the key's owner. It then serves reads of that key
 * locally, with the result that the cluster would return. It does the same for a transaction if the deciding compares
 * and the chosen branch only read owned keys. The proxy releases a key when a writer with the same prefix requests it.
 * Ownership also ends if, for example, the key is evicted or the proxy's session is lost.
 *
 * Requests with a token always go to the cluster, because only the cluster can check the user's permissions.
 */
export function leasingKv({ prefix, leases, logger, timing = realTiming, ...upstream }: LeasingKvOptions): LeasingKv {
  const latest = new LatestHeader();
  const kv = withHeaderTracking(upstream.kv, latest);
  const layout = new LeasingLayout(new TextEncoder().encode(prefix));
  const keys = new LeasedKeys(() => timing.nowMs());
  const dependencies = { kv, keys, layout, timing, openWatch: upstream.openWatch, leaseId: () => session.leaseId };
  const owner = new KeyOwner(dependencies);
  const writes = new LeasingWrites({ ...dependencies, owner });
  const session = new LeasingSession({
    leases,
    openWatch: upstream.openWatch,
    keys: layout.allLeasingKeys,
    checkReadAccess: () =>
      upstream.kv.range(create(RangeRequestSchema, { key: layout.allLeasingKeys.key, countOnly: true }), NO_ORIGIN),
    timing,
    logger,
    onEvents: (events) => owner.onEvents(events),
    onEnd: () => keys.forgetAll(),
  });
  const lookUpOwned: OwnedKeyLookup = (key) => (session.leaseId === undefined ? undefined : keys.read(key));
  const rangeDependencies = { ...dependencies, owner, latest, lookUpOwned };
  const writeKv = withLeasingWrites(kv, writes);
  const txn = createTxnHandler(writeKv, lookUpOwned, latest);
  return { kv: { ...writeKv, range: createRangeHandler(rangeDependencies), txn }, close: () => session.close() };
}

/** Creates the range handler, which serves owned keys locally and sends other reads to the cluster. */
function createRangeHandler(dependencies: {
  readonly kv: UpstreamKv;
  readonly keys: LeasedKeys;
  readonly owner: KeyOwner;
  readonly latest: LatestHeader;
  readonly lookUpOwned: OwnedKeyLookup;
  readonly leaseId: () => bigint | undefined;
}): UpstreamKv["range"] {
  const { kv, keys, owner, latest, lookUpOwned, leaseId } = dependencies;
  return async (request, origin) => {
    if (!isSingleKeyRead(request) || hasCredentials(origin)) return kv.range(request, origin);
    await keys.pendingAcquisition(request.key);
    const owned = lookUpOwned(request.key);
    if (owned) return singleKeyResponse(request, owned.kv, latest.header);
    const sessionLeaseId = leaseId();
    if (sessionLeaseId !== undefined && !request.serializable && keys.mayAcquire(request.key)) {
      return owner.acquire(request, sessionLeaseId, origin);
    }
    const evictionCandidate = keys.evictionCandidate();
    if (evictionCandidate) void owner.release(evictionCandidate[0], evictionCandidate[1].revision);
    return kv.range(request, origin);
  };
}

/**
 * Creates the transaction handler, which evaluates a transaction locally if it can, and otherwise passes it to `kv`.
 */
function createTxnHandler(kv: UpstreamKv, lookUpOwned: OwnedKeyLookup, latest: LatestHeader): UpstreamKv["txn"] {
  return async (request, origin) => {
    const localResponse = hasCredentials(origin) ? undefined : evaluateTxnLocally(request, lookUpOwned, latest.header);
    return localResponse ?? kv.txn(request, origin);
  };
}

/**
 * Routes writes through the leasing protocol. Read-only transactions go directly to the cluster. Writes with an empty
 * key also go directly to the cluster, which rejects them.
 */
function withLeasingWrites(kv: UpstreamKv, writes: LeasingWrites): UpstreamKv {
  const runOperation = async (request: RequestOp["request"], origin: Origin) => {
    const { header, responses } = await writes.write([create(RequestOpSchema, { request })], origin);
    return { header, response: responses[0]?.response };
  };
  return {
    ...kv,
    async put(request, origin) {
      if (request.key.length === 0) return kv.put(request, origin);
      const { header, response } = await runOperation({ case: "requestPut", value: request }, origin);
      return withHeader(response?.case === "responsePut" ? response.value : create(PutResponseSchema), header);
    },
    async deleteRange(request, origin) {
      if (request.key.length === 0) return kv.deleteRange(request, origin);
      const { header, response } = await runOperation({ case: "requestDeleteRange", value: request }, origin);
      const isDeleteResponse = response?.case === "responseDeleteRange";
      return withHeader(isDeleteResponse ? response.value : create(DeleteRangeResponseSchema), header);
    },
    async txn(request, origin) {
      const changed = changedByTxn(request);
      if (changed.length === 0 || changed.some(({ key }) => key.length === 0)) return kv.txn(request, origin);
      const { header, response } = await runOperation({ case: "requestTxn", value: request }, origin);
      return withHeader(response?.case === "responseTxn" ? response.value : create(TxnResponseSchema), header);
    },
  };
}

/**
 * Copies the wrapping transaction's header to an inner response, because only the outer response carries the revision.
 */
function withHeader<Response extends { header?: ResponseHeader | undefined }>(
  inner: Response,
  header: ResponseHeader | undefined,
): Response {
  if (header) inner.header = header;
  return inner;
}

/** Checks whether a call has credentials, which the cluster must verify. */
function hasCredentials(origin: Origin): boolean {
  return origin.metadata("token") !== undefined || origin.metadata("authorization") !== undefined;
}

/**
 * Tracks the response header with the highest revision so far. No other writer has changed an owned key since it was
 * read, so the key's cached state is also valid at that revision.
 */
class LatestHeader {
  header: ResponseHeader | undefined;

  observe<Response extends { readonly header?: ResponseHeader | undefined }>(response: Response): Response {
    const { header } = response;
    if (header && header.revision >= (this.header?.revision ?? 0n)) this.header = header;
    return response;
  }
}

function withHeaderTracking(kv: UpstreamKv, latest: LatestHeader): UpstreamKv {
  return {
    ...kv,
    range: async (request, origin) => latest.observe(await kv.range(request, origin)),
    txn: async (request, origin) => latest.observe(await kv.txn(request, origin)),
  };
}
