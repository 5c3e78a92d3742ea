import type { IncomingMessage, ServerOptions, ServerResponse } from "node:http";
import { crc32c } from "../../lib/base/crc32c.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import { hexId } from "../../lib/base/ids.ts";
import { HISTORY_PATH, serveHistory } from "./history-call.ts";
import { requireMethod, sendBody, sendError, type Exchange } from "./http-exchange.ts";
import { readMessage } from "./read-message.ts";
import {
  decodeRenewBatch,
  decodeRenewRequest,
  decodeTimeToLiveRequest,
  encodeRenewBatchResponse,
  encodeRenewResponse,
  encodeTimeToLiveResponse,
} from "./lease-messages.ts";
import { getHeader } from "./network-identity.ts";
import { peerFaultMessage } from "./peer-fault-messages.ts";
import { hashKvJson, membersJson, parseHashKvRequest, versionJson } from "./peer-json.ts";
import {
  APPLIED_HEADER,
  APPLIED_TERM_HEADER,
  ENTRY_PREFIX,
  RECORD_CRC_HEADER,
  RECORD_PREFIX,
  RENEWALS_PATH,
} from "./peer-paths.ts";
import type { PeerCaller } from "../../lib/ports/peer-handlers.ts";
import type { PeerPortOptions } from "./peer-port-options.ts";
import { PEER_IDLE_MS } from "./peer-client.ts";
import { RaftHttp } from "./raft-http.ts";

/** The size limit for the body of a lease request or another small request. */
const MAX_CALL_BYTES = 64 * 1024;
const PROMOTE_PREFIX = "/members/promote/";

/**
 * The HTTP server options of the peer port. Requests have no timeout, because a snapshot transfer may take hours. Idle
 * connections are closed after 5 seconds, as in etcd.
 */
export const PEER_SERVER_OPTIONS: ServerOptions = {
  requestTimeout: 0,
  headersTimeout: 10_000,
  keepAliveTimeout: PEER_IDLE_MS,
  noDelay: true,
};

/** Handles a peer's request. It rejects only because of a bug. */
export type PeerHandler = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

/** Returns the handler for all requests on the peer port. */
export function peerHttpHandler(options: PeerPortOptions): PeerHandler {
  const raft = new RaftHttp(options);
  return (request, response) => {
    const [path = ""] = (request.url ?? "").split("?");
    return serve({ request, response, path }, options, raft);
  };
}

async function serve(exchange: Exchange, options: PeerPortOptions, raft: RaftHttp): Promise<void> {
  const { path, response } = exchange;
  const clusterId = hexId(options.handlers.clusterId);
  switch (path) {
    case "/members":
      if (!requireMethod(exchange, "GET")) return;
      response.setHeader("X-Etcd-Cluster-Id", clusterId);
      response.setHeader(APPLIED_HEADER, options.handlers.comparison.appliedIndexToReport());
      response.setHeader(APPLIED_TERM_HEADER, options.handlers.comparison.end().appliedTerm);
      return sendBody(exchange, "application/json", membersJson(await options.handlers.members()));
    case "/version":
      if (!requireMethod(exchange, "GET")) return;
      return sendBody(exchange, "application/json", versionJson(await options.handlers.version()));
    case "/downgrade/enabled":
      if (!requireMethod(exchange, "GET")) return;
      response.setHeader("X-Etcd-Cluster-Id", clusterId);
      return serveDowngrade(exchange, options);
    case HISTORY_PATH:
      return serveHistory(exchange, options.handlers.clusterId, options.handlers.history());
    case "/members/hashkv":
      return serveHashKv(exchange, options);
    case "/leases":
    case "/leases/internal":
      return serveLease(exchange, options);
    case RENEWALS_PATH:
      return serveRenewals(exchange, options);
    default:
      if (path.startsWith(PROMOTE_PREFIX)) return servePromote(exchange, options);
      if (path.startsWith(ENTRY_PREFIX)) return serveEntryOutcome(exchange, options);
      if (path.startsWith(RECORD_PREFIX) && options.network.tickets.admits(exchange.request.headers))
        return serveRecord(exchange, options);
      if (!(await raft.serve(exchange))) sendError(exchange, 404, "404 page not found");
  }
}

async function serveEntryOutcome(exchange: Exchange, { handlers }: PeerPortOptions): Promise<void> {
  if (!requireMethod(exchange, "GET")) return;
  const text = exchange.path.slice(ENTRY_PREFIX.length);
  if (!/^\d{1,15}$/.test(text)) return sendError(exchange, 400, `"${text.slice(0, 20)}" is not a valid entry index`);
  sendBody(exchange, "text/plain", await handlers.entryOutcome(Number(text)));
}

async function serveRecord(exchange: Exchange, { handlers }: PeerPortOptions): Promise<void> {
  if (!requireMethod(exchange, "GET")) return;
  const match = /^(\d{1,16})_(\d{1,9})(t?)$/.exec(exchange.path.slice(RECORD_PREFIX.length));
  if (!match) return sendError(exchange, 400, "the path names no revision");
  const record = await handlers.record({
    main: Number(match[1]),
    sub: Number(match[2]),
    isTombstone: match[3] === "t",
  });
  if (!record) return sendError(exchange, 404, "this member has no readable copy of the record");
  exchange.response.setHeader(RECORD_CRC_HEADER, crc32c(record));
  sendBody(exchange, "application/protobuf", record);
}

async function serveDowngrade(exchange: Exchange, { handlers }: PeerPortOptions): Promise<void> {
  const isEnabled = await catchDomainError(handlers.downgradeEnabled());
  if (isEnabled instanceof DomainError)
    sendError(exchange, 500, `failed linearized read: ${peerFaultMessage(isEnabled)}`);
  else sendBody(exchange, "text/plain", String(isEnabled));
}

async function serveHashKv(exchange: Exchange, { handlers }: PeerPortOptions): Promise<void> {
  if (!requireMethod(exchange, "GET")) return;
  const peerClusterId = getHeader(exchange.request.headers, "x-etcd-cluster-id") ?? "";
  if (peerClusterId !== "" && peerClusterId !== hexId(handlers.clusterId))
    return sendError(exchange, 412, "cluster ID mismatch");
  const body = await readMessage(exchange.request, MAX_CALL_BYTES).catch(() => undefined);
  if (!body) return sendError(exchange, 400, "error reading body");
  const revision = tryParse(() => parseHashKvRequest(body.toString("utf8")));
  if (revision === undefined) return sendError(exchange, 400, "error unmarshalling request");
  const hash = await catchDomainError(handlers.hashKv(revision));
  if (hash instanceof DomainError) return sendError(exchange, 400, peerFaultMessage(hash));
  exchange.response.setHeader("X-Etcd-Cluster-Id", hexId(handlers.clusterId));
  sendBody(exchange, "application/json", hashKvJson(hash));
}

async function serveLease(exchange: Exchange, { handlers }: PeerPortOptions): Promise<void> {
  if (exchange.request.method !== "POST") return sendError(exchange, 405, "Method Not Allowed");
  const isRenewal = exchange.path === "/leases";
  let body: Buffer | undefined;
  try {
    body = await readMessage(exchange.request, MAX_CALL_BYTES);
  } catch {
    return sendError(exchange, 400, "error reading body");
  }
  if (!body) return sendError(exchange, 413, "request body too large");
  const bytes = body;
  const leaseRequest = tryParse(() =>
    isRenewal ? { id: decodeRenewRequest(bytes), keys: false } : decodeTimeToLiveRequest(bytes),
  );
  if (!leaseRequest) return sendError(exchange, 400, "error unmarshalling request");
  const { id, keys } = leaseRequest;
  const result = await catchDomainError(
    isRenewal
      ? handlers.renewLease(id, toPeerCaller(exchange)).then((ttl) => encodeRenewResponse(id, ttl))
      : handlers.leaseTimeToLive(id, keys).then(encodeTimeToLiveResponse),
  );
  if (result instanceof DomainError) sendError(exchange, leaseStatus(result, isRenewal), peerFaultMessage(result));
  else sendBody(exchange, "application/protobuf", result);
}

async function serveRenewals(exchange: Exchange, { handlers }: PeerPortOptions): Promise<void> {
  if (!requireMethod(exchange, "POST")) return;
  if (getHeader(exchange.request.headers, "x-etcd-cluster-id") !== hexId(handlers.clusterId))
    return sendError(exchange, 412, "cluster ID mismatch");
  const body = await readMessage(exchange.request, MAX_CALL_BYTES).catch(() => undefined);
  const ids = body && tryParse(() => decodeRenewBatch(body));
  if (!ids) return sendError(exchange, 400, "error unmarshalling request");
  const results = await catchDomainError(handlers.renewLeases(ids, toPeerCaller(exchange)));
  // Not `leaseStatus`, because status 404 means that a member lacks this path.
  if (results instanceof DomainError) sendError(exchange, 503, peerFaultMessage(results));
  else sendBody(exchange, "application/octet-stream", encodeRenewBatchResponse(results));
}

function leaseStatus({ fault }: DomainError, isRenewal: boolean): number {
  if (fault === "lease-not-found") return 404;
  if (fault === "timeout-wait-applied") return 408;
  return isRenewal ? 400 : 500;
}

/** Treats a closed connection as a cancellation. The peer disconnects when it, or its own client, stops waiting. */
function toPeerCaller({ response }: Exchange): PeerCaller {
  return {
    get isCancelled() {
      return response.destroyed;
    },
  };
}

async function servePromote(exchange: Exchange, { handlers, logger }: PeerPortOptions): Promise<void> {
  if (!requireMethod(exchange, "POST")) return;
  exchange.response.setHeader("X-Etcd-Cluster-Id", hexId(handlers.clusterId));
  const text = exchange.path.slice(PROMOTE_PREFIX.length);
  const id = /^\d{1,20}$/.test(text) ? BigInt(text) : undefined;
  if (id === undefined || id >= 2n ** 64n) return sendError(exchange, 404, `member ${text} not found in cluster`);
  const members = await catchDomainError(handlers.promote(id, toPeerCaller(exchange)));
  if (!(members instanceof DomainError)) return sendBody(exchange, "application/json", membersJson(members));
  logger.warn("failed to promote a member", { "member-id": hexId(id), error: peerFaultMessage(members) });
  const status = promoteStatus(members);
  if (status === 500) sendBody(exchange, "application/json", `{"message":"Internal Server Error"}`, 500);
  else sendError(exchange, status, peerFaultMessage(members));
}

function promoteStatus({ fault }: DomainError): number {
  if (fault === "member-not-found") return 404;
  if (fault === "member-not-learner" || fault === "learner-not-ready") return 412;
  return fault === "timeout" ? 408 : 500;
}

/** Returns the promise's value, or the DomainError that it rejects with. Any other error is a bug and is rethrown. */
async function catchDomainError<T>(promise: Promise<T>): Promise<T | DomainError> {
  try {
    return await promise;
  } catch (error) {
    if (error instanceof DomainError) return error;
    throw error;
  }
}

/** Returns the parser's result, or undefined if the input is malformed. */
function tryParse<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}
