import type { IncomingHttpHeaders } from "node:http";
import { hexId, type NodeId, parseHexId } from "../../lib/base/ids.ts";
import type { DataMismatch } from "../../lib/ports/peer-handlers.ts";
import { decodeMessage } from "../../lib/proto/raft-codec.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import { requireMethod, sendBody, sendError, type Exchange } from "./http-exchange.ts";
import { readMessage } from "./read-message.ts";
import { getHeader, senderUrls, validatePeerHeaders } from "./network-identity.ts";
import { DUPLICATE_PROCESS_STATUS } from "./safeguards/peer-process-check.ts";
import type { PeerPortOptions } from "./peer-port-options.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";

/** The size limit of a message that is sent by POST. Raft's own messages are about 1 MiB. */
const MAX_POST_BYTES = 64 * 1024 * 1024;

/**
 * Serves the endpoints under /raft: single messages, streams, snapshots and probing. Requests are validated in the same
 * order as in etcd.
 */
export class RaftHttp {
  readonly #options: PeerPortOptions;
  readonly #snapshotReceiver: SnapshotReceiver;

  constructor(options: PeerPortOptions) {
    this.#options = options;
    this.#snapshotReceiver = new SnapshotReceiver(options);
  }

  /** Serves a request. Returns false if its path is not a Raft endpoint. */
  async serve(exchange: Exchange): Promise<boolean> {
    const { path } = exchange;
    // A halted member stays up. If it accepted messages, its peers would count it as active after each one.
    if (this.#options.network.isClosed && path.startsWith("/raft"))
      sendError(exchange, 503, "the member has left Raft: its log gives the cause");
    else if (path === "/raft") await this.#serveMessage(exchange);
    else if (path === "/raft/snapshot") await this.#serveSnapshot(exchange);
    else if (path === "/raft/probing") this.#serveProbe(exchange);
    else if (path.startsWith("/raft/stream/")) this.#serveStream(exchange);
    else return false;
    return true;
  }

  async #serveMessage(exchange: Exchange): Promise<void> {
    if (!requireMethod(exchange, "POST") || !this.#checkCompatibility(exchange)) return;
    this.#rememberSender(exchange);
    const body = await readMessage(exchange.request, MAX_POST_BYTES).catch(() => undefined);
    if (!body) return sendError(exchange, 400, "error reading raft message");
    const message = tryDecodeMessage(body);
    if (!message) return sendError(exchange, 400, "error unmarshalling raft message");
    const { network, handlers, onMemberConnection } = this.#options;
    network.metrics.receivedBytes(message.from, body.length);
    if (network.deliver(message) !== undefined) {
      exchange.response.setHeader("Connection", "close");
      return sendError(exchange, 500, "error processing raft message");
    }
    if (handlers.isKnown(message.from)) onMemberConnection(exchange.request.socket);
    exchange.response.writeHead(204).end();
  }

  async #serveSnapshot(exchange: Exchange): Promise<void> {
    if (!requireMethod(exchange, "POST") || !this.#checkCompatibility(exchange)) return;
    this.#rememberSender(exchange);
    await this.#snapshotReceiver.receive(exchange);
  }

  #serveStream(exchange: Exchange): void {
    if (!requireMethod(exchange, "GET")) return;
    const { handlers, network, onMemberConnection } = this.#options;
    const { request, response, path } = exchange;
    // Without this header, the peer assumes etcd 2.0 and disconnects.
    response.setHeader("X-Server-Version", network.identity.etcdVersion);
    if (!this.#checkCompatibility(exchange)) return;
    const [, kind, fromText = ""] = /^\/raft\/stream\/(msgapp|message)\/([^/]*)$/.exec(path) ?? [];
    if (kind !== "msgapp" && kind !== "message") return sendError(exchange, 404, "invalid path");
    const from = parseHexId(fromText);
    if (from === undefined) return sendError(exchange, 404, "invalid from");
    if (handlers.isRemoved(from)) return this.#rejectStream(exchange, from, 410, "removed member");
    if (!handlers.isKnown(from)) {
      this.#rememberSender(exchange, from);
      return this.#rejectStream(exchange, from, 404, "error sender not found");
    }
    if (getHeader(request.headers, "x-raft-to") !== hexId(handlers.selfId))
      return this.#rejectStream(exchange, from, 412, "to field mismatch");
    if (network.attach(from, kind, response)) onMemberConnection(request.socket);
    else this.#rejectStream(exchange, from, 404, "error sender not found");
  }

  #rejectStream(exchange: Exchange, from: NodeId, status: number, reason: string): void {
    this.#options.logger.debug("rejected stream from remote peer", { "remote-peer-id-from": hexId(from), reason });
    sendError(exchange, status, reason);
  }

  /** Responds with the current time. etcd's prober parses the body regardless of the content type. */
  #serveProbe(exchange: Exchange): void {
    const now = new Date(this.#options.clock.unixMs()).toISOString();
    sendBody(exchange, "text/plain; charset=utf-8", `{"OK":true,"Now":"${now}"}\n`);
  }

  /**
   * Checks that the sender's version, cluster ID and data are compatible with this member's. If they are not, it sends
   * an error response and returns false.
   */
  #checkCompatibility(exchange: Exchange): boolean {
    const { handlers, logger } = this.#options;
    const { identity, dataCheck } = this.#options.network;
    const { headers } = exchange.request;
    const from = parseHexId(getHeader(headers, "x-server-from") ?? "");
    exchange.response.setHeader("X-Etcd-Cluster-Id", hexId(identity.clusterId));
    const reason = validatePeerHeaders(headers, identity);
    if (reason !== undefined) {
      logger.warn("rejected request of remote peer", {
        "local-member-cluster-id": hexId(identity.clusterId),
        "remote-peer-server-name": getHeader(headers, "x-server-from"),
        "remote-peer-urls": getHeader(headers, "x-peerurls"),
        "remote-peer-cluster-id": getHeader(headers, "x-etcd-cluster-id"),
        reason,
      });
      sendError(exchange, 412, reason);
      return false;
    }
    const mismatch = this.#findMismatch(from, headers);
    for (const [name, value] of Object.entries(dataCheck.headersFor(from))) exchange.response.setHeader(name, value);
    if (mismatch === "duplicate-peer")
      sendError(exchange, DUPLICATE_PROCESS_STATUS, "another process responds at the sender's peer URLs");
    else if (mismatch) sendError(exchange, 412, "the members' data has diverged");
    if (from === undefined) return !mismatch;
    if (mismatch) handlers.onDataMismatch(from, mismatch);
    // "rejoin-pending" means that this member has a new disk, which the peer has not recorded yet. Record the peer's
    // log ID in that case too. Otherwise two members that both have new disks would wait for each other.
    if ((!mismatch || mismatch === "rejoin-pending") && handlers.isKnown(from)) dataCheck.recordPeer(from, headers);
    return !mismatch;
  }

  #findMismatch(from: NodeId | undefined, headers: IncomingHttpHeaders): DataMismatch | undefined {
    const {
      handlers,
      network: { dataCheck },
    } = this.#options;
    if (from === undefined) return dataCheck.findMismatch(headers);
    const mismatch = dataCheck.processes.isDuplicate(from, headers)
      ? "duplicate-peer"
      : dataCheck.checkPeer(from, headers);
    // A removed member's messages are dropped anyway, and that member must receive the response that reports its
    // removal.
    return handlers.isRemoved(from) && (mismatch === "diverged" || mismatch === "peer-lost-disk")
      ? undefined
      : mismatch;
  }

  /** Records the peer URLs of a sender that is not a known member yet, so that responses can reach it. */
  #rememberSender(
    { request: { headers } }: Exchange,
    id = parseHexId(getHeader(headers, "x-server-from") ?? ""),
  ): void {
    const { network, handlers } = this.#options;
    if (id !== undefined && id !== 0n && !handlers.isKnown(id)) network.addRemote(id, senderUrls(headers));
  }
}

function tryDecodeMessage(body: Uint8Array): Message | undefined {
  try {
    return decodeMessage(body);
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}
