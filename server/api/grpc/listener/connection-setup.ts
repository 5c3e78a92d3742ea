import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { TLS_BYTES } from "../../../lib/memory/client-limits.ts";
import type { ClientGuard } from "../../../lib/ports/client-guard.ts";
import { guardSocket, formatRemoteAddress } from "../../../lib/ports/guard-socket.ts";
import { SHORT_WORK } from "../../../lib/scheduling/limits.ts";
import { WorkQueue } from "../../../lib/scheduling/work-queue.ts";
import { eventLoop } from "../../../lib/timers/event-loop.ts";
import { peekFirstBytes } from "./first-bytes.ts";
import { HandshakeQueue } from "./handshake-queue.ts";
import { underlyingSocket } from "./underlying-socket.ts";

const HTTP2_PREFACE_START = "PRI";
/** The first byte of a TLS connection. */
const TLS_HANDSHAKE_RECORD = 0x16;
/**
 * Each byte of an unfinished handshake is kept in memory this many times, in this server's buffers and in OpenSSL's.
 * The number was measured.
 */
const HANDSHAKE_COPIES = 4;

/** The errors that only say that the other side has gone. HAProxy ends each of its checks with a reset. */
const DISCONNECT_CODES: ReadonlySet<string | undefined> = new Set(["ECONNRESET", "EPIPE", "ETIMEDOUT"]);

export type Protocol = "http1" | "http2";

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

/** The part of `SocketAccounts` that counts the memory of a handshake. */
export interface SetupAccounts {
  forSocket(socket: Socket): { charge(bytes: number): void };
  release(socket: Socket): void;
}

/**
 * The handlers that receive a connection once its protocol is known. The bytes that were read to detect the protocol
 * are first pushed back into the socket.
 */
export interface ProtocolHandlers {
  /** Confines a bug to the connection whose work caused it. */
  readonly guard: ClientGuard;
  /** Tracks a connection's memory until it is passed to a handler. If it is unset, there is no limit. */
  readonly accounts?: SetupAccounts | undefined;
  readonly http1: (socket: Socket) => void;
  readonly http2: (socket: Socket) => void;
  /** Called for a connection that either side has refused before it was passed to a handler. */
  readonly onRejected: (error: Error, remote: string) => void;
  /** Called for a TLS connection that its client has closed without a request or an alert, as a health check does. */
  readonly onAbandoned?: (remote: string) => void;
}

/** Takes a listener's new connections through their TLS handshake, and detects their protocol. It runs on any thread. */
export class ConnectionSetup {
  readonly #handlers: ProtocolHandlers;
  readonly #tls: ListenerTls | undefined;
  readonly #acceptsPlaintext: boolean;
  readonly #sockets = new Set<Socket>();
  readonly #handshakeQueue = new HandshakeQueue();
  /**
   * Spreads the setup of new connections over event-loop iterations. This queue is separate from `requestWork`, the
   * queue for requests, so that a flood of requests cannot keep peers or clients from connecting.
   */
  readonly #newConnectionQueue = new WorkQueue(eventLoop, SHORT_WORK);
  #isStopped = false;

  constructor(handlers: ProtocolHandlers, tls: ListenerTls | undefined, acceptsPlaintext: boolean) {
    this.#handlers = handlers;
    this.#tls = tls;
    this.#acceptsPlaintext = acceptsPlaintext;
  }

  begin(socket: Socket): void {
    const tls = this.#tls;
    this.track(socket);
    guardSocket(this.#handlers.guard, socket, () => (tls ? this.#serveTls(socket, tls) : this.#serve(socket)));
  }

  /** Stops reporting the connections that close during their setup. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Closes all connections immediately. */
  destroyConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /**
   * Performs the TLS handshake and then serves the connection. If the listener accepts plaintext, such a
   * connection is served directly.
   */
  async #serveTls(rawSocket: Socket, tls: ListenerTls): Promise<void> {
    const first = await peekFirstBytes(rawSocket).catch(() => undefined);
    if (first === undefined) return void rawSocket.destroy();
    if (this.#acceptsPlaintext && first[0] !== TLS_HANDSHAKE_RECORD) return this.#serve(rawSocket);
    const remote = formatRemoteAddress(rawSocket);
    const account = this.#handlers.accounts?.forSocket(rawSocket);
    const waitForTimeSlice = (bytes: number): Promise<void> => {
      account?.charge(HANDSHAKE_COPIES * bytes);
      return this.#handshakeQueue.laterStep(rawSocket);
    };
    account?.charge(HANDSHAKE_COPIES * first.length);
    await this.#handshakeQueue.firstStep(rawSocket, first[0] === TLS_HANDSHAKE_RECORD);
    // Node has continued to read during the wait.
    account?.charge(TLS_BYTES + HANDSHAKE_COPIES * (rawSocket.readableLength - first.length));
    if (rawSocket.destroyed) return;
    const socket = tls.accept(rawSocket, ["h2", "http/1.1"], waitForTimeSlice);
    this.track(socket);
    const onClose = (): void => this.#fail(socket, remote);
    const onError = (error: Error): void => this.#fail(socket.off("close", onClose), remote, error);
    socket.once("error", onError).once("close", onClose);
    socket.once("secure", () => {
      socket.off("error", onError).off("close", onClose);
      void this.#serve(socket);
    });
  }

  /**
   * Passes a connection to its protocol's handler once the client has sent data. The names in the client's certificate
   * are not checked before then, because a client that rejects this server's certificate disconnects without sending
   * anything, and the log should report that cause.
   */
  async #serve(socket: Socket): Promise<void> {
    socket.setNoDelay(true);
    // A closed socket does not provide its address.
    const remote = formatRemoteAddress(socket);
    let protocol: Protocol | undefined;
    try {
      protocol = await detectProtocol(socket);
      if (protocol === undefined) return this.#fail(socket, remote);
      const refusal = socket instanceof TLSSocket ? await this.#tls?.verifyPeer(socket) : undefined;
      if (refusal !== undefined) throw new Error(refusal);
    } catch (error) {
      return this.#fail(socket, remote, error as Error);
    }
    await this.handOver(socket, protocol);
  }

  /** Ends a connection that reaches no handler. Without an error, the connection has closed. */
  #fail(socket: Socket, remote: string, error?: NodeJS.ErrnoException): void {
    socket.destroy();
    // Stopping the listener closes all connections, which is not an error.
    if (this.#isStopped) return;
    if (error && !DISCONNECT_CODES.has(error.code)) this.#handlers.onRejected(translateTlsAlert(error), remote);
    else if (socket instanceof TLSSocket) this.#handlers.onAbandoned?.(remote);
  }

  /** Passes a connection whose protocol is known to its handler. */
  async handOver(socket: Socket, protocol: Protocol): Promise<void> {
    await this.#newConnectionQueue.next();
    this.#handlers.accounts?.release(underlyingSocket(socket));
    if (!socket.destroyed) this.#handlers[protocol](socket);
  }

  /** Includes a connection in `destroyConnections`. */
  track(socket: Socket): void {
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
 * does. Resolves to undefined if the connection closes first. Rejects if it fails.
 */
async function detectProtocol(socket: Socket): Promise<Protocol | undefined> {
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
