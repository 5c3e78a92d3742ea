import { createServer, type RequestListener } from "node:http";
import type { Socket } from "node:net";
import { must } from "../../lib/base/assert.ts";
import { ExplainedError } from "../../lib/base/explained-error.ts";
import { computeMaxConnections } from "../config/features/max-connections.ts";
import { isTlsUrl } from "../config/values/server-url.ts";
import { ConnectionLimiter } from "../../api/grpc/listener/connection-limiter.ts";
import { guardRequests, type HttpResponder } from "../../api/grpc/http1/guarded-requests.ts";
import { enableTimeoutChecks } from "../../api/grpc/http1/http-servers.ts";
import type { ListenerTls } from "../../api/grpc/listener/connection-setup.ts";
import { SharedListener } from "../../api/grpc/listener/shared-listener.ts";
import { SocketAccounts } from "../../api/grpc/listener/socket-accounts.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { openFilesMax } from "../../lib/system/process-limits.ts";
import { ClientMemory } from "../../lib/memory/client-memory.ts";
import { MAX_PEER_HANDSHAKE_BYTES, UNLIMITED } from "../../lib/memory/client-limits.ts";
import type { ClientGuard } from "../../lib/ports/client-guard.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { sendError } from "../../consensus/transport/http-exchange.ts";
import { senderUrls } from "../../consensus/transport/network-identity.ts";
import { PEER_SERVER_OPTIONS } from "../../consensus/transport/peer-http.ts";
import { bindUrl, groupByAddress, type ListenUrls } from "./bind-url.ts";

/** The path that bootstrapping members request from each other to find out whether the cluster already exists. */
const MEMBERS_PATH = "/members";
/** The maximum number of URLs that `waitingPeerUrls` returns. No realistic cluster has this many peer URLs. */
const MAX_WAITING_PEER_URLS = 32;
/** A member that rejects the names in a server's certificate closes the connection, because Node cannot send an alert. */
const ABANDONED_MESSAGE =
  "the connection was closed during or right after the TLS handshake without any data; " +
  'from a member, this is equivalent to "remote error: tls: bad certificate" and means ' +
  "that it does not accept this server's certificate";

/**
 * Listens on the peer URLs. Like the client URLs, they are bound early in startup, and requests wait until the member's
 * identity is known. The exception is /members, which gets an immediate 503, because two bootstrapping members would
 * otherwise wait for each other's response.
 */
export class PeerPort {
  readonly #config: ListenUrls;
  readonly #logger: Logger;
  readonly #guard: ClientGuard;
  readonly #connectionLimiter: ConnectionLimiter;
  readonly #handshakeAccounts = new SocketAccounts(
    new ClientMemory(() => ({ ...UNLIMITED, maxInputBytes: MAX_PEER_HANDSHAKE_BYTES }), nodeClock),
  );
  readonly #listeners: SharedListener[] = [];
  readonly #server = createServer(PEER_SERVER_OPTIONS);
  readonly #earlyRequests: Parameters<RequestListener>[] = [];

  constructor(config: ListenUrls, logger: Logger, guard: ClientGuard) {
    this.#config = config;
    this.#logger = logger;
    this.#guard = guard;
    enableTimeoutChecks(this.#server);
    const { peerConnections } = computeMaxConnections(openFilesMax());
    const onFull = (): void => {
      const message = "too many connections to the peer port; closing those that are not from known members";
      logger.warn(message, { limit: peerConnections });
    };
    this.#connectionLimiter = new ConnectionLimiter(peerConnections, onFull, { prefersTrusted: true });
    this.#server.on("request", this.#onEarlyRequest);
  }

  /** Binds all peer URLs. Rejects with an error that names the URL that cannot be bound. */
  async listen(tls: ListenerTls | undefined): Promise<void> {
    for (const urls of groupByAddress(this.#config.listenPeerUrls)) {
      const url = must(urls[0], "there is a URL to bind");
      const listener = new SharedListener(
        {
          guard: this.#guard,
          limiter: this.#connectionLimiter,
          accounts: this.#handshakeAccounts,
          http1: (socket) => this.#server.emit("connection", socket),
          // Peers use only HTTP/1.1.
          http2: (socket) => socket.destroy(),
          onRejected: (error, remote) => this.#logRejection(remote, error.message),
          onAbandoned: (remote) => this.#logRejection(remote, ABANDONED_MESSAGE),
        },
        urls.some(isTlsUrl) ? tls : undefined,
        { acceptsPlaintext: !urls.every(isTlsUrl) },
      );
      try {
        await bindUrl(listener, url, this.#config);
      } catch (error) {
        throw new ExplainedError(`cannot listen on ${url.text} for peers: ${(error as Error).message}`, {
          cause: error,
        });
      }
      this.#listeners.push(listener);
    }
  }

  /** Starts serving, beginning with the requests that have been waiting. */
  start(handleRequest: HttpResponder): void {
    const handler = guardRequests(this.#guard, handleRequest);
    this.#server.off("request", this.#onEarlyRequest).on("request", handler);
    // Deferred, because `start` can be called while the `Consensus` object is still being constructed.
    queueMicrotask(() => {
      for (const [request, response] of this.#earlyRequests.splice(0)) handler(request, response);
    });
    this.#logger.info("serving peer traffic", { address: this.#config.listenPeerUrls.map((url) => url.text) });
  }

  /** Returns the peer URLs of the members whose requests are waiting for this member to start. */
  waitingPeerUrls(): readonly string[] {
    return [...new Set(this.#earlyRequests.flatMap(([request]) => senderUrls(request.headers)))].slice(
      0,
      MAX_WAITING_PEER_URLS,
    );
  }

  /**
   * Marks a connection as coming from a cluster member, so that it is not closed when the connection limit is reached.
   */
  trust(connection: Socket): void {
    this.#connectionLimiter.trust(connection);
  }

  #logRejection(remote: string, error: string): void {
    this.#logger.warn("rejected connection on peer endpoint", { "remote-addr": remote, error });
  }

  readonly #onEarlyRequest: RequestListener = (request, response) => {
    if (request.url === MEMBERS_PATH)
      sendError({ request, response, path: MEMBERS_PATH }, 503, "the member has not started yet");
    else this.#earlyRequests.push([request, response]);
  };

  stop(): void {
    for (const listener of this.#listeners) {
      listener.stopAccepting();
      listener.destroyConnections();
    }
  }
}
