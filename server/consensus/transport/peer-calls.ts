import { plainBytes } from "../../lib/base/bytes.ts";
import { crc32c } from "../../lib/base/crc32c.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import { type ClusterId, hexId, parseHexId } from "../../lib/base/ids.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { PeerCallError } from "../../lib/ports/peer-call-error.ts";
import type { EntryOutcome, PeerCalls, RecordRevision } from "../../lib/ports/network.ts";
import {
  decodeRenewBatchResponse,
  decodeRenewResponse,
  decodeTimeToLiveResponse,
  encodeRenewBatch,
  encodeRenewRequest,
  encodeTimeToLiveRequest,
} from "./lease-messages.ts";
import {
  APPLIED_HEADER,
  APPLIED_TERM_HEADER,
  ENTRY_PREFIX,
  RECORD_CRC_HEADER,
  RECORD_PREFIX,
  RENEWALS_PATH,
} from "./peer-paths.ts";
import { getHeader } from "./network-identity.ts";
import { CallLimiter } from "./call-limiter.ts";
import type { PeerCall, PeerResponse, PeerClient } from "./peer-client.ts";
import { findFault } from "./peer-fault-messages.ts";
import { parseHashKv, parseMembers, parseVersion } from "./peer-json.ts";
import { TICKET_HEADER } from "./record-tickets.ts";

export interface PeerCallsOptions {
  readonly client: PeerClient;
  readonly clock: Clock;
  /**
   * The cluster ID, which is sent with requests for hashes, records and batches of renewals so that the peer can check it. It is unknown
   * before this member has joined.
   */
  readonly clusterId?: ClusterId | undefined;
  /** Returns the tickets without which no peer sends a record. */
  readonly tickets?: (() => string) | undefined;
}

/** Creates the client for requests to other members' peer ports. It reuses connections. */
export function peerCalls({ client, clock, clusterId, tickets }: PeerCallsOptions): PeerCalls {
  const send = makeSender(client, clock);
  const clusterHeaders = { ...(clusterId !== undefined && { "X-Etcd-Cluster-Id": hexId(clusterId) }) };
  return {
    version: (urls, timeoutMs) =>
      send(urls, timeoutMs, { path: "/version" }, ({ body }) => parseVersion(decodeUtf8(body))),
    members: (urls, timeoutMs) =>
      send(urls, timeoutMs, { path: "/members" }, ({ headers, body }) => {
        const id = parseHexId(getHeader(headers, "x-etcd-cluster-id") ?? "");
        if (id === undefined) throw new SyntaxError("the response has no cluster ID");
        const applied = Number(getHeader(headers, APPLIED_HEADER)) || undefined;
        const appliedTerm = Number(getHeader(headers, APPLIED_TERM_HEADER)) || undefined;
        return { clusterId: id, members: parseMembers(decodeUtf8(body)), applied, appliedTerm };
      }),
    downgradeEnabled: (urls, timeoutMs) =>
      send(urls, timeoutMs, { path: "/downgrade/enabled" }, ({ body }) => parseBoolean(decodeUtf8(body))),
    ...leaseCalls(send, clusterHeaders),
    promote(urls, id, timeoutMs, token) {
      const headers = token === undefined ? {} : { Authorization: token };
      const request = {
        method: "POST",
        path: `/members/promote/${String(id)}`,
        headers,
        toFault: promoteFault,
      } as const;
      return send(urls, timeoutMs, request, ({ body }) => parseMembers(decodeUtf8(body)));
    },
    hashKv(urls, revision, timeoutMs) {
      const headers = { "Content-Type": "application/json", ...clusterHeaders };
      const body = JSON.stringify(revision === 0 ? {} : { revision });
      const request = { path: "/members/hashkv", headers, body, toFault: hashFault };
      return send(urls, timeoutMs, request, (response) => parseHashKv(decodeUtf8(response.body)));
    },
    async entryOutcome(urls, index, timeoutMs) {
      try {
        const request = { path: `${ENTRY_PREFIX}${String(index)}`, toFault: missingPathFault };
        return await send(urls, timeoutMs, request, ({ body }) => parseEntryOutcome(decodeUtf8(body)));
      } catch (error) {
        // etcd does not have this endpoint. etcd exits if it cannot apply an entry, so a running etcd member counts as
        // having applied the entry.
        if (error instanceof DomainError && error.fault === "not-capable") return "applied";
        throw error;
      }
    },
    record(urls, revision, timeoutMs) {
      const headers = { ...clusterHeaders, [TICKET_HEADER]: tickets?.() ?? "" };
      return send(urls, timeoutMs, { path: recordPath(revision), headers }, parseRecord);
    },
  };
}

function leaseCalls(
  send: ReturnType<typeof makeSender>,
  clusterHeaders: Readonly<Record<string, string>>,
): Pick<PeerCalls, "renewLease" | "renewLeases" | "leaseTimeToLive"> {
  const protobufHeaders = { "Content-Type": "application/protobuf" };
  return {
    renewLease: (urls, id, timeoutMs) =>
      send(
        urls,
        timeoutMs,
        {
          method: "POST",
          path: "/leases",
          headers: protobufHeaders,
          body: encodeRenewRequest(id),
          toFault: leaseFault,
          isUnlimited: true,
        },
        ({ body }) => decodeRenewResponse(body, id),
      ),
    renewLeases: (urls, ids, timeoutMs) =>
      send(
        urls,
        timeoutMs,
        {
          method: "POST",
          path: RENEWALS_PATH,
          headers: clusterHeaders,
          body: encodeRenewBatch(ids),
          toFault: missingPathFault,
          isUnlimited: true,
        },
        ({ body }) => decodeRenewBatchResponse(body, ids.length),
      ),
    leaseTimeToLive(urls, id, keys, timeoutMs) {
      const body = encodeTimeToLiveRequest(id, keys);
      const request = {
        method: "POST",
        path: "/leases/internal",
        headers: protobufHeaders,
        body,
        toFault: leaseFault,
      } as const;
      return send(urls, timeoutMs, request, (response) => decodeTimeToLiveResponse(response.body, id));
    },
  };
}

interface CallSpec {
  readonly method?: "GET" | "POST";
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string;
  /**
   * Maps a response with a status other than 200 to the error that the call throws. If it returns undefined, the next
   * URL is tried.
   */
  readonly toFault?: (response: PeerResponse) => DomainError | undefined;
  /** Whether the call bypasses the `CallLimiter`, because its caller has a limit of its own. */
  readonly isUnlimited?: boolean;
}

/**
 * Returns a function that tries a peer's URLs in order, each with a share of the timeout. The first usable response is
 * the result.
 */
function makeSender(client: PeerClient, clock: Clock) {
  /** One limiter per URL. The map grows only with the URLs that members have had. */
  const limiters = new Map<string, CallLimiter>();
  const limitedCall = async (call: PeerCall): Promise<PeerResponse> => {
    const limiter = limiters.get(call.url) ?? new CallLimiter(clock);
    limiters.set(call.url, limiter);
    const deadlineMs = clock.monotonicMs() + call.timeoutMs;
    return limiter.run(deadlineMs, () =>
      client.call({ ...call, timeoutMs: Math.max(1, Math.ceil(deadlineMs - clock.monotonicMs())) }),
    );
  };
  return async <T>(
    urls: readonly string[],
    timeoutMs: number,
    { method = "GET", path, headers = {}, body, toFault, isUnlimited = false }: CallSpec,
    read: (response: PeerResponse) => T,
  ): Promise<T> => {
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    // These calls are safe to repeat: a second lease renewal only extends the lease again, and a second promotion is
    // rejected.
    const call = { method, path, headers, body, isIdempotent: true };
    let failure: PeerCallError | undefined;
    for (const [i, url] of urls.entries()) {
      const attemptTimeoutMs = (deadlineMs - clock.monotonicMs()) / (urls.length - i);
      try {
        const attempt = { ...call, url, timeoutMs: Math.ceil(attemptTimeoutMs) };
        const response = await (isUnlimited ? client.call(attempt) : limitedCall(attempt));
        if (response.status === 200) return parseResponse(response, read, `${method} ${url}${path}`);
        const fault = toFault?.(response);
        if (fault) throw fault;
        const bodyText = decodeUtf8(response.body).trim().slice(0, 200);
        failure = new PeerCallError(`${method} ${url}${path}: HTTP status ${String(response.status)}: ${bodyText}`);
      } catch (error) {
        if (!(error instanceof PeerCallError)) throw error;
        failure = error;
      }
    }
    throw failure ?? new PeerCallError(`${method} ${path}: the peer has no URL`);
  };
}

function parseResponse<T>(response: PeerResponse, read: (response: PeerResponse) => T, description: string): T {
  try {
    return read(response);
  } catch (error) {
    throw new PeerCallError(`${description}: ${(error as Error).message}`, { cause: error });
  }
}

function leaseFault({ status }: PeerResponse): DomainError | undefined {
  if (status === 404) return new DomainError("lease-not-found");
  return status === 408 ? new DomainError("timeout-wait-applied") : undefined;
}

function promoteFault({ status, body }: PeerResponse): DomainError | undefined {
  if (status === 408) return new DomainError("timeout");
  if (status === 404) return new DomainError("member-not-found");
  return status === 412 ? findFault(decodeUtf8(body), ["learner-not-ready", "member-not-learner"]) : undefined;
}

function hashFault({ status, body }: PeerResponse): DomainError | undefined {
  if (status === 400) return findFault(decodeUtf8(body), ["compacted", "future-revision"]);
  return status === 412 ? findFault(decodeUtf8(body), ["cluster-id-mismatch"]) : undefined;
}

function missingPathFault({ status }: PeerResponse): DomainError | undefined {
  return status === 404 ? new DomainError("not-capable") : undefined;
}

function parseEntryOutcome(text: string): EntryOutcome {
  if (text === "applied" || text === "failed" || text === "pending" || text === "unknown") return text;
  throw new SyntaxError(`"${text.slice(0, 20)}" is not a valid entry outcome`);
}

function recordPath({ main, sub, isTombstone }: RecordRevision): string {
  return `${RECORD_PREFIX}${String(main)}_${String(sub)}${isTombstone ? "t" : ""}`;
}

function parseRecord({ headers, body }: PeerResponse): Uint8Array {
  if (getHeader(headers, RECORD_CRC_HEADER) !== String(crc32c(body)))
    throw new SyntaxError("the record does not match its checksum");
  return plainBytes(body);
}

function parseBoolean(text: string): boolean {
  if (text !== "true" && text !== "false") throw new SyntaxError(`"${text.slice(0, 20)}" is neither true nor false`);
  return text === "true";
}
