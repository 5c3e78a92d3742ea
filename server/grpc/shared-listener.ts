import { createServer, type Server as NetServer, type Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { ClientGuard } from "../ports/client-guard.ts";
import { guardSocket, formatRemoteAddress } from "../ports/guard-socket.ts";
import { setupShare } from "../scheduling/connection-schedulers.ts";
import { SHORT_WORK } from "../scheduling/limits.ts";
import { WorkQueue } from "../scheduling/work-queue.ts";
import { eventLoop } from "../timers/event-loop.ts";
import type { ConnectionLimiter } from "./connection-limiter.ts";
import { peekFirstBytes, TLS_CLOSED_MESSAGE } from "./first-bytes.ts";
import { HandshakeQueue } from "./handshake-queue.ts";
import { listenIpv6Companion } from "./ipv6-companion.ts";
import { ALL_ADDRESSES, bindIfIpv4, type ListenTarget } from "./listen-target.ts";
import { TLS_BYTES } from "../memory/limits.ts";
import type { SocketAccounts } from "./socket-accounts.ts";
import { underlyingSocket } from "./underlying-socket.ts";

/** The kernel lowers this to `net.core.somaxconn`, which is the backlog that etcd uses. */
const BACKLOG = 65_535;
const HTTP2_PREFACE_START = "PRI";
/** The first byte of a TLS connection. */
const TLS_HANDSHAKE_RECORD = 0x16;
/**
 * Each byte of an unfinished handshake is kept in memory this many times, in this server's buffers and in OpenSSL's.
 * The number was measured.
 */
const HANDSHAKE_COPIES = 4;

/** The listening side of TLS. */
export interface ListenerTls {
  /**
   * Starts a handshake. Before each later chunk of handshake input is processed, `waitForTimeSlice` is called with the
   * chunk's size and awaited. The returned socket emits "secure" when the handshake is complete.
   */
  accept(
    rawSocket: Socket,
    protocols: readonly string[],
    waitForTimeSlice: (bytes: number) => Promise<void>,
  ): TLSSocket;
  /**
   * Checks the peer's certificate after the handshake. Resolves to the reason for rejecting it, or to undefined if it
   * is accepted.
   */
  readonly verifyPeer: (socket: TLSSocket) => Promise<string | undefined>;
}

/**
 * The handlers that receive a connection once its protocol is known. The bytes that were read to detect the protocol
 * are first pushed back into the socket.
 */
export interface Protocols {
  /** Confines a bug to the connection whose work caused it. */
  readonly guard: ClientGuard;
  /** Limits the number of connections. If it is unset, there is no limit. */
  readonly limiter?: ConnectionLimiter | undefined;
  /** Tracks a connection's memory until it is passed to a handler. If it is unset, there is no limit. */
  readonly accounts?: SocketAccounts | undefined;
  readonly http1: (socket: Socket) => void;
  readonly http2: (socket: Socket) => void;
  /** Called for a connection that closed or failed before it was passed to a handler. */
  readonly onRejected: (error: Error, remote: string) => void;
}

export interface ListenerOptions {
  /** Whether a TLS listener also accepts plaintext connections. The first byte distinguishes them. */
  readonly acceptsPlaintext?: boolean;
}

/** Serves gRPC and plain HTTP on one port, as etcd does. The HTTP/2 preface distinguishes them. */
export class SharedListener {
  readonly #server: NetServer;
  #ipv6Server: NetServer | undefined;
  readonly #sockets = new Set<Socket>();
  readonly #handshakeQueue = new HandshakeQueue();
  /**
   * Spreads the setup of new connections over event-loop iterations. This queue is separate from `requestWork`, the
   * queue for requests, so that a flood of requests cannot keep peers or clients from connecting.
   */
  readonly #newConnectionQueue = new WorkQueue(eventLoop, SHORT_WORK);
  #isStopped = false;

  constructor(protocols: Protocols, tls: ListenerTls | undefined, { acceptsPlaintext = false }: ListenerOptions = {}) {
    this.#server = createServer({ noDelay: true }, (socket) => {
      // More connections may be waiting in the backlog.
      setupShare.record(0);
      if (protocols.limiter?.admit(socket) === false) return void socket.destroy();
      this.#track(socket);
      protocols.accounts?.chargeSocketOverhead(socket);
      if (!tls) guardSocket(protocols.guard, socket, () => this.#serve(socket, protocols, tls));
      else guardSocket(protocols.guard, socket, () => this.#serveTls(socket, protocols, tls, acceptsPlaintext));
    });
  }

  /**
   * Resolves once the port accepts connections. Rejects with the system's error if it cannot be bound. `isIpv4Only`
   * leaves the port's IPv6 addresses to another listener.
   */
  async listen(target: ListenTarget, { isIpv4Only = false }: { readonly isIpv4Only?: boolean } = {}): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(bindIfIpv4(target), BACKLOG, () => {
        this.#server.off("error", reject);
        resolve();
      });
    });
    if (isIpv4Only || !("host" in target) || target.host !== ALL_ADDRESSES) return;
    this.#ipv6Server = await listenIpv6Companion(this.#server, { ...target, port: this.port(), backlog: BACKLOG });
  }

  /** Returns the bound port, which is useful if port 0 was requested. */
  port(): number {
    const address = this.#server.address();
    return typeof address === "object" && address !== null ? address.port : 0;
  }

  /** Stops accepting connections. Existing connections stay open. */
  stopAccepting(): void {
    this.#isStopped = true;
    this.#server.close();
    this.#ipv6Server?.close();
  }

  /** Closes all connections immediately. */
  destroyConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /**
   * Performs the TLS handshake and then serves the connection. With `acceptsPlaintext`, a plaintext connection is
   * served directly.
   */
  async #serveTls(rawSocket: Socket, protocols: Protocols, tls: ListenerTls, acceptsPlaintext: boolean): Promise<void> {
    const first = await peekFirstBytes(rawSocket).catch(() => undefined);
    if (first === undefined) return void rawSocket.destroy();
    if (acceptsPlaintext && first[0] !== TLS_HANDSHAKE_RECORD) return this.#serve(rawSocket, protocols, tls);
    const remote = formatRemoteAddress(rawSocket);
    const account = protocols.accounts?.forSocket(rawSocket);
    const waitForTimeSlice = (bytes: number): Promise<void> => {
      account?.add(HANDSHAKE_COPIES * bytes, 0);
      return this.#handshakeQueue.laterStep(rawSocket);
    };
    account?.add(HANDSHAKE_COPIES * first.length, 0);
    await this.#handshakeQueue.firstStep(rawSocket, first[0] === TLS_HANDSHAKE_RECORD);
    // Node has continued to read during the wait.
    account?.add(TLS_BYTES + HANDSHAKE_COPIES * (rawSocket.readableLength - first.length), 0);
    if (rawSocket.destroyed) return;
    const socket = tls.accept(rawSocket, ["h2", "http/1.1"], waitForTimeSlice);
    this.#track(socket);
    const onClose = (): void => onError(new Error(TLS_CLOSED_MESSAGE));
    const onError = (error: NodeJS.ErrnoException): void => {
      socket.off("close", onClose).destroy();
      if (!this.#isStopped)
        protocols.onRejected(
          error.code === "ECONNRESET" ? new Error(TLS_CLOSED_MESSAGE) : translateTlsAlert(error),
          remote,
        );
    };
    socket.once("error", onError).once("close", onClose);
    socket.once("secure", () => {
      socket.off("error", onError).off("close", onClose);
      void this.#serve(socket, protocols, tls);
    });
  }

  /**
   * Passes a connection to its protocol's handler once the client has sent data. The names in the client's certificate
   * are not checked before then, because a client that rejects this server's certificate disconnects without sending
   * anything, and the log should report that cause.
   */
  async #serve(socket: Socket, protocols: Protocols, tls: ListenerTls | undefined): Promise<void> {
    socket.setNoDelay(true);
    let protocol: "http1" | "http2" | undefined;
    try {
      protocol = await detectProtocol(socket);
      const refusal = protocol && socket instanceof TLSSocket ? await tls?.verifyPeer(socket) : undefined;
      if (refusal !== undefined) throw new Error(refusal);
    } catch (error) {
      // Stopping the listener closes all connections, which is not an error.
      if (!this.#isStopped) protocols.onRejected(translateTlsAlert(error as Error), formatRemoteAddress(socket));
      socket.destroy();
      return;
    }
    await this.#newConnectionQueue.next();
    protocols.accounts?.release(underlyingSocket(socket));
    if (protocol !== undefined && !socket.destroyed) protocols[protocol](socket);
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    // Until a handler takes over, there is no other error listener. A client that disconnects is not a server error.
    socket.on("error", () => undefined);
    socket.once("close", () => {
      this.#sockets.delete(socket);
    });
  }
}

/** Rewrites an OpenSSL alert in etcd's wording. An alert is an error that the remote side reported about this side. */
function translateTlsAlert(error: Error): Error {
  const code = (error as NodeJS.ErrnoException).code ?? "";
  const alert = /^ERR_SSL_(?:TLSV1|TLSV13|SSLV3|SSL\/TLS|TLS)_ALERT_(.+)$/.exec(code)?.[1];
  if (alert === undefined) return error;
  const description =
    alert === "UNKNOWN_CA" ? "unknown certificate authority" : alert.toLowerCase().replaceAll("_", " ");
  return new Error(`remote error: tls: ${description}`, { cause: error });
}

/**
 * Detects a connection's protocol from its first bytes. The HTTP/2 preface begins with `PRI`, and no HTTP/1 method
 * does. Resolves to undefined on a timeout, or if a plaintext connection closes first. Rejects if the connection fails,
 * or if a TLS connection closes first.
 */
async function detectProtocol(socket: Socket): Promise<"http1" | "http2" | undefined> {
  const first = await peekFirstBytes(socket, canDetectProtocol);
  if (first === undefined) return undefined;
  return matchesHttp2Preface(first) ? "http2" : "http1";
}

/**
 * Checks whether enough bytes have arrived. Some clients send their first byte alone, and `POST` starts with the same
 * byte as `PRI`.
 */
function canDetectProtocol(first: Buffer): boolean {
  return first.length >= HTTP2_PREFACE_START.length || !matchesHttp2Preface(first);
}

/** Checks whether the bytes so far match the start of the HTTP/2 preface. */
function matchesHttp2Preface(first: Buffer): boolean {
  return HTTP2_PREFACE_START.startsWith(first.toString("latin1", 0, HTTP2_PREFACE_START.length));
}
