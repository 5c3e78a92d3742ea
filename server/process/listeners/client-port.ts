import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { CheckResult } from "../../api/services/admin/health-checks.ts";
import { ExplainedError } from "../../lib/base/explained-error.ts";
import { must } from "../../lib/base/assert.ts";
import type { Config } from "../config/config.ts";
import { collectYoungAfter } from "../../lib/v8/young-collection.ts";
import { computeMaxConnections } from "../config/features/max-connections.ts";
import { openFilesMax } from "../../lib/system/process-limits.ts";
import { isTlsUrl, type ServerUrl } from "../config/values/server-url.ts";
import { ConnectionLimiter } from "../../api/grpc/listener/connection-limiter.ts";
import type { GrpcConnection } from "../../api/grpc/grpc-connection.ts";
import type { GrpcServerOptions } from "../../api/grpc/grpc-server-options.ts";
import { GrpcServer } from "../../api/grpc/grpc-server.ts";
import type { HttpResponder } from "../../api/grpc/http1/guarded-requests.ts";
import { httpServers, type HttpServers } from "../../api/grpc/http1/http-servers.ts";
import { SharedListener, type Protocols } from "../../api/grpc/listener/shared-listener.ts";
import type { ProcessGuard } from "../../lib/system/process-guard.ts";
import type { ServerTls } from "../../security/tls/tls-files.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { CallObservers } from "../../lib/rpc/call-observers.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import { isSecure } from "../../lib/rpc/tls-peer.ts";
import { bindUrl, groupByAddress } from "./bind-url.ts";
import { budgetedMemoryBytes } from "./budgeted-memory.ts";
import { MemberClients } from "./member-clients.ts";
import { IoThread, leastLoaded } from "../io-threads/io-thread.ts";
import { checkThreads } from "../io-threads/thread-ping.ts";
import { EarlyConnections } from "./early-connections.ts";

/** The gRPC overhead that etcd allows on top of --max-request-bytes. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;

/** grpc-go's default, which applies if --grpc-keepalive-min-time is 0. */
const DEFAULT_MIN_PING_MS = 5 * 60 * 1000;

/** Returns the size of the largest message that a client may send. Watch responses are also split at this size. */
export function maxMessageBytes(config: Config): number {
  return config.maxRequestBytes + GRPC_OVERHEAD_BYTES;
}

/** The handlers for non-gRPC HTTP requests on the client URLs. */
export interface HttpServices {
  readonly all: HttpResponder;
  /** The handler for the metrics URLs. */
  readonly probes: HttpResponder;
  /** The handler for the health URL. */
  readonly health: HttpResponder;
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
}

/** The gRPC and HTTP services on the client URLs. */
export interface ClientServices {
  readonly http: HttpServices;
  readonly methods: readonly BoundMethod[];
  readonly observers?: CallObservers & Pick<GrpcServerOptions, "onReceived" | "onSent">;
}

/** The set of HTTP routes that a URL serves. */
type HttpRoutes = "all" | "probes" | "health";

/** The protocols that a URL serves. */
interface UrlRoles {
  readonly grpc: boolean;
  readonly http: HttpRoutes | "none";
}

/**
 * Listens on the client URLs and routes each connection to gRPC or HTTP. The URLs are bound early in startup, so that a
 * port that is in use causes a failure before any data is written. Connections that arrive early wait until the member
 * starts serving.
 */
export class ClientPort {
  readonly clients: MemberClients;
  readonly #config: Config;
  readonly #logger: Logger;
  readonly #guard: ProcessGuard;
  readonly #connectionLimiter: ConnectionLimiter;
  readonly #listeners: SharedListener[] = [];
  /** The listeners for probes and scrapes, which stay open during a stop. */
  readonly #probeListeners: SharedListener[] = [];
  readonly #urls: ServerUrl[] = [];
  readonly #earlyConnections = new EarlyConnections();
  readonly #earlyProbeConnections = new EarlyConnections();
  #ioThreads: readonly IoThread[] = [];
  #isStopped = false;
  #plaintextConnections = 0;
  #grpc: GrpcServer | undefined;
  #http: HttpServers | undefined;
  #probes: HttpServers | undefined;
  #health: HttpServers | undefined;

  constructor(config: Config, logger: Logger, guard: ProcessGuard) {
    this.#config = config;
    this.#logger = logger;
    this.#guard = guard;
    this.clients = new MemberClients(budgetedMemoryBytes(config.ioThreads), logger);
    const { clientConnections } = computeMaxConnections(openFilesMax(), config.ioThreads);
    this.#connectionLimiter = new ConnectionLimiter(clientConnections, () => {
      logger.warn("too many client connections; refusing new ones. To allow more, raise the open file limit", {
        limit: clientConnections,
      });
    });
  }

  /** The number of open plaintext connections on addresses that accept both TLS and plaintext. */
  get plaintextConnections(): number {
    return this.#plaintextConnections;
  }

  get grpcConnections(): readonly GrpcConnection[] {
    return this.#grpc?.connections ?? [];
  }

  get ioThreads(): readonly IoThread[] {
    return this.#ioThreads;
  }

  /** The health check of the I/O threads, if there are any. */
  get checkThreads(): (() => Promise<CheckResult>) | undefined {
    return this.#config.ioThreads > 0 ? () => checkThreads(this.#ioThreads) : undefined;
  }

  /**
   * Binds all client, HTTP and metrics URLs. Rejects with an error that names the URL that cannot be bound. Calls
   * `onFatal` if an I/O thread fails.
   */
  async listen(tls: ServerTls | undefined, onFatal: (error: unknown) => void): Promise<void> {
    const shared = { tls, accounts: this.clients.accounts, guard: this.#guard, onRejected: this.#onRejected, onFatal };
    this.#ioThreads = Array.from(
      { length: this.#config.ioThreads },
      (_, index) => new IoThread({ ...shared, name: `io-${String(index)}` }),
    );
    const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = this.#config;
    const hasSeparateHttpUrls = listenClientHttpUrls.length > 0;
    await this.#bindAll(listenClientUrls, tls, { grpc: true, http: hasSeparateHttpUrls ? "none" : "all" });
    await this.#bindAll(listenClientHttpUrls, tls, { grpc: false, http: "all" });
    await this.#bindAll(listenMetricsUrls, tls, { grpc: false, http: "probes" });
  }

  /** Binds an additional URL without TLS. It serves only health checks, once HTTP has started. */
  async listenForHealth(url: ServerUrl): Promise<void> {
    await this.#bind([url], undefined, { grpc: false, http: "health" });
  }

  /**
   * Starts serving the metrics URLs, even if the other URLs are not being served yet. Probes and metrics matter most
   * when there is no quorum.
   */
  startProbes(probes: HttpResponder): void {
    this.#probes = httpServers(this.#guard, probes, this.clients.accounts);
    this.#earlyProbeConnections.start();
  }

  /**
   * Starts serving HTTP, independently of gRPC, so that a member responds to probes while it waits to start. While gRPC
   * is not running, gRPC connections are closed so that clients try another endpoint.
   */
  startHttp(http: HttpServices): void {
    this.#createHttpServers(http);
    this.#earlyConnections.start();
  }

  /** Starts serving gRPC, and HTTP unless it runs already. It begins with the connections that have been waiting. */
  start(services: ClientServices): void {
    if (!this.#http) this.#createHttpServers(services.http);
    const plainHttpHandler = this.#config.listenClientHttpUrls.length > 0 ? undefined : this.#http?.handler;
    this.#grpc = new GrpcServer(services.methods, {
      maxReceiveBytes: maxMessageBytes(this.#config),
      maxConcurrentStreams: this.#config.maxConcurrentStreams,
      maxTlsStreams: this.#config.compatibility.maxTlsStreams,
      unreadableText: this.#config.compatibility.decodeErrorText,
      keepaliveTimeMs: this.#config.grpcKeepaliveIntervalMs,
      keepaliveTimeoutMs: this.#config.grpcKeepaliveTimeoutMs,
      // In etcd, 0 selects grpc-go's default of five minutes.
      minPingIntervalMs: this.#config.grpcKeepaliveMinTimeMs || DEFAULT_MIN_PING_MS,
      ...(plainHttpHandler && { onPlainRequest: plainHttpHandler }),
      guard: this.#guard,
      accounts: this.clients.accounts,
      onGarbage: collectYoungAfter,
      ...services.observers,
    });
    this.#earlyConnections.start();
    for (const url of this.#urls) {
      this.#logger.info("ready to serve client requests", { address: url.text });
      const message = isTlsUrl(url)
        ? "serving client traffic securely"
        : "serving client traffic insecurely; this is strongly discouraged!";
      this.#logger.info(message, { traffic: "grpc+http", address: url.text });
    }
  }

  /** Stops gRPC after a grace period for running calls. HTTP keeps running. */
  async stopGrpc(graceMs: number): Promise<void> {
    const grpc = this.#grpc;
    this.#grpc = undefined;
    await grpc?.stop(graceMs);
  }

  /** Tells each HTTP/1.1 client of the client URLs to close its connection after the next response. */
  disableKeepAlive(): void {
    this.#http?.http1Connections.disableKeepAlive();
  }

  /** Stops accepting connections on the client URLs. Existing connections are served as before. */
  stopAccepting(): void {
    this.#isStopped = true;
    for (const listener of this.#listeners) listener.stopAccepting();
  }

  /** Closes each connection of the client URLs once its calls have finished. Waits at most `graceMs` for that. */
  async drain(graceMs: number): Promise<void> {
    const { http1Connections, http2 } = this.#http ?? {};
    await Promise.all([this.stopGrpc(graceMs), http1Connections?.stop(graceMs), http2?.stop(graceMs)]);
  }

  /** Closes all URLs and their remaining connections. */
  close(): void {
    this.#isStopped = true;
    for (const listener of [...this.#listeners, ...this.#probeListeners]) {
      listener.stopAccepting();
      listener.destroyConnections();
    }
  }

  #createHttpServers({ all, probes, health, upgrade }: HttpServices): void {
    this.#health = httpServers(this.#guard, health, this.clients.accounts);
    const servers = httpServers(this.#guard, all, this.clients.accounts);
    this.#http = servers;
    servers.http1.on("upgrade", (request: IncomingMessage, socket: Duplex, head: Buffer) => {
      servers.http1Connections.onUpgrade(socket);
      upgrade(request, socket, head);
    });
    if (!this.#probes) this.startProbes(probes);
  }

  #serveHttp(socket: Socket, kind: HttpRoutes, version: "http1" | "http2"): void {
    const servers = { all: this.#http, probes: this.#probes, health: this.#health }[kind];
    if (version === "http1") servers?.http1.emit("connection", socket);
    else servers?.http2.serve(socket);
  }

  /** Binds one listener per address. It detects TLS from the first byte of a connection. */
  async #bindAll(urls: readonly ServerUrl[], tls: ServerTls | undefined, roles: UrlRoles): Promise<void> {
    for (const group of groupByAddress(urls)) await this.#bind(group, tls, roles);
  }

  async #bind(urls: readonly ServerUrl[], tls: ServerTls | undefined, { grpc, http }: UrlRoles): Promise<void> {
    const url = must(urls[0], "there is a URL to bind");
    const security = urls.every(isTlsUrl) ? "tls" : urls.some(isTlsUrl) ? "both" : "plain";
    const trackConnection = (socket: Socket): void => {
      this.clients.accounts.chargeSocketOverhead(socket);
      if (security === "both") this.#countIfPlaintext(socket);
    };
    const protocols: Protocols = {
      guard: this.#guard,
      limiter: this.#connectionLimiter,
      isEssential: http === "probes" || http === "health",
      accounts: this.clients.accounts,
      http1: (socket) => {
        trackConnection(socket);
        if (http === "none") socket.destroy();
        else this.#whenStarted(http, socket, () => this.#serveHttp(socket, http, "http1"));
      },
      http2: (socket: Socket) => {
        trackConnection(socket);
        if (grpc) this.#whenStarted("all", socket, () => this.#serveGrpc(socket));
        else if (http === "none") socket.destroy();
        else this.#whenStarted(http, socket, () => this.#serveHttp(socket, http, "http2"));
      },
      onRejected: this.#onRejected,
    };
    // Probes and scrapes are few, and must not wait behind a busy thread.
    const isForClients = grpc || http === "all";
    const hasThreads = this.#ioThreads.length > 0 && "host" in url && isForClients;
    const listener = new SharedListener(protocols, security === "plain" ? undefined : tls, {
      acceptsPlaintext: security === "both",
      delegate: hasThreads ? (socket) => leastLoaded(this.#ioThreads).delegate(socket, security) : undefined,
    });
    try {
      await bindUrl(listener, url, this.#config);
    } catch (error) {
      throw new ExplainedError(`cannot listen on ${url.text} for clients: ${(error as Error).message}`, {
        cause: error,
      });
    }
    (isForClients ? this.#listeners : this.#probeListeners).push(listener);
    this.#urls.push(...urls);
  }

  readonly #onRejected = (error: Error, remote: string): void => {
    if (this.#isStopped) return;
    this.#logger.warn("rejected connection on client endpoint", { "remote-addr": remote, error: error.message });
  };

  #countIfPlaintext(socket: Socket): void {
    if (socket.destroyed || isSecure(socket)) return;
    this.#plaintextConnections++;
    socket.once("close", () => this.#plaintextConnections--);
  }

  #serveGrpc(socket: Socket): void {
    if (this.#grpc) this.#grpc.serve(socket);
    else socket.destroy();
  }

  #whenStarted(kind: HttpRoutes, socket: Socket, serve: () => void): void {
    (kind === "probes" ? this.#earlyProbeConnections : this.#earlyConnections).add(socket, serve);
  }
}
