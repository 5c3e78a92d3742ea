import { create } from "@bufbuild/protobuf";
import { realTiming, type Timing } from "../../client/timing.ts";
import type { Logger } from "../../ports/logger.ts";
import {
  DeleteRangeResponseSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RequestOpSchema,
  TxnResponseSchema,
  type RequestOp,
  type ResponseHeader,
} from "../../proto/gen/rpc_pb.js";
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

/** What a leasing KV works with. */
export interface LeasingKvOptions {
  readonly kv: UpstreamKv;
  /** Watches of the same keys that `kv` sees. */
  readonly openWatch: OpenWatch;
  readonly leases: SessionLeases;
  /** Put before a key it is the name of the key that says who owns that; proxies with the same one heed each other. */
  readonly prefix: string;
  readonly logger: Logger;
  readonly timing?: Timing;
}

/** Keys some of which are owned, until it is closed. */
export interface LeasingKv {
  readonly kv: UpstreamKv;
  /** Gives everything back, so that others need not wait for the lease's end. */
  close(): Promise<void>;
}

/**
 * The keys of the cluster, where reads of single keys make this proxy their owner: it answers the next ones by itself, as
 * if the cluster did, and transactions that take a branch of such reads, until somebody with the same prefix wants to
 * change the key and asks for it. The protocol is that of etcd's leasing package (--experimental-leasing-prefix). A caller
 * with a token is always answered by the cluster, which knows what the user may read.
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
    keys: layout.all,
    checkReadAccess: () =>
      upstream.kv.range(create(RangeRequestSchema, { key: layout.all.key, countOnly: true }), NO_ORIGIN),
    timing,
    logger,
    onEvents: (events) => owner.onEvents(events),
    onEnd: () => keys.forgetAll(),
  });
  const lookUpOwned: OwnedKeyLookup = (key) => (session.leaseId === undefined ? undefined : keys.read(key));
  const reads = { ...dependencies, owner, latest, lookUpOwned };
  const changes = withLeasingWrites(kv, writes);
  const txn = createTxnHandler(changes, lookUpOwned, latest);
  return { kv: { ...changes, range: createRangeHandler(reads), txn }, close: () => session.close() };
}

/** Reads, by whoever knows the keys. */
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
    const session = leaseId();
    if (session !== undefined && !request.serializable && keys.mayAcquire(request.key)) {
      return owner.acquire(request, session, origin);
    }
    const idle = keys.evictionCandidate();
    if (idle) void owner.release(idle[0], idle[1].revision);
    return kv.range(request, origin);
  };
}

/** Transactions of which all is known are answered at once; the others are changes, or the cluster's. */
function createTxnHandler(kv: UpstreamKv, lookUpOwned: OwnedKeyLookup, latest: LatestHeader): UpstreamKv["txn"] {
  return async (request, origin) => {
    const localResponse = hasCredentials(origin) ? undefined : evaluateTxnLocally(request, lookUpOwned, latest.header);
    return localResponse ?? kv.txn(request, origin);
  };
}

/** Changes; what cannot be one goes to the cluster as it is, to be refused there. */
function withLeasingWrites(kv: UpstreamKv, writes: LeasingWrites): UpstreamKv {
  const runOperation = async (request: RequestOp["request"], origin: Origin) => {
    const { header, responses } = await writes.change([create(RequestOpSchema, { request })], origin);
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

/** Only the outer one of two answers says which revision it is. */
function withHeader<Response extends { header?: ResponseHeader | undefined }>(
  inner: Response,
  header: ResponseHeader | undefined,
): Response {
  if (header) inner.header = header;
  return inner;
}

/** Whether the cluster has to look at who asks. */
function hasCredentials(origin: Origin): boolean {
  return origin.metadata("token") !== undefined || origin.metadata("authorization") !== undefined;
}

/**
 * The furthest revision that the cluster is known to have reached: what is owned was not changed by others since it was
 * read, so that it is true at that revision, too.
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
