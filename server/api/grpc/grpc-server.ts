import type { Socket } from "node:net";
import type { ConnectionLimits } from "../http2/connection.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import { isSecure } from "../../lib/rpc/tls-peer.ts";
import { after, every, type RunningTimer } from "../../lib/timers/after.ts";
import { CallTable } from "./call-request.ts";
import { GrpcConnection } from "./grpc-connection.ts";
import type { GrpcServerOptions } from "./grpc-server-options.ts";
import { SocketAccounts } from "./listener/socket-accounts.ts";

/** Go's DefaultMaxHeaderBytes, which applies to etcd's client port with TLS. */
const MAX_HEADER_LIST_BYTES = 1024 * 1024;
/**
 * The flow-control window of a stream: the number of bytes that a client may send before the method has consumed them.
 * As in grpc-go, a longer request gets a window for all of it once its length is known.
 */
const STREAM_WINDOW_BYTES = 64 * 1024;

/** Serves gRPC methods over HTTP/2, on sockets that a listener provides. */
export class GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #limits: ConnectionLimits;
  /**
   * The limits for a TLS port that serves both gRPC and HTTP. etcd serves such a port with Go's HTTP server, which does
   * not limit pings.
   */
  readonly #tlsLimits: ConnectionLimits;
  readonly #accounts: SocketAccounts;
  readonly #calls: CallTable;
  readonly #connections = new Set<GrpcConnection>();
  /** The one-second timer that drives the connections' timeouts. It runs only while there are connections. */
  #tickTimer: RunningTimer | undefined;
  #isStopping = false;
  #onAllClosed: () => void = () => undefined;

  constructor(methods: readonly BoundMethod[], options: GrpcServerOptions) {
    this.#options = options;
    this.#accounts = options.accounts ?? new SocketAccounts();
    this.#calls = new CallTable(methods);
    this.#limits = {
      maxConcurrentStreams: options.maxConcurrentStreams,
      maxHeaderListBytes: MAX_HEADER_LIST_BYTES,
      streamWindowBytes: STREAM_WINDOW_BYTES,
      keepaliveTimeMs: options.keepaliveTimeMs,
      keepaliveTimeoutMs: options.keepaliveTimeoutMs,
      minPingIntervalMs: options.minPingIntervalMs ?? 0,
    };
    const maxConcurrentStreams = Math.min(options.maxConcurrentStreams, options.maxTlsStreams ?? Infinity);
    this.#tlsLimits = { ...this.#limits, maxConcurrentStreams, minPingIntervalMs: 0 };
  }

  /** Returns a copy of the open connections, oldest first. */
  get connections(): readonly GrpcConnection[] {
    return [...this.#connections];
  }

  /** Serves HTTP/2 on a connection whose first bytes have not been consumed. */
  serve(socket: Socket): void {
    if (this.#isStopping || socket.destroyed) {
      socket.destroy();
      return;
    }
    const limits = isSecure(socket) && this.#options.onPlainRequest ? this.#tlsLimits : this.#limits;
    const connection = new GrpcConnection(socket, this.#calls, this.#options, limits, this.#accounts);
    this.#connections.add(connection);
    this.#tickTimer ??= every(1000, () => this.#tick(), { isRough: true });
    socket.on("error", ignore);
    socket.once("close", () => {
      this.#connections.delete(connection);
      if (this.#connections.size > 0) return;
      this.#tickTimer?.cancel();
      this.#tickTimer = undefined;
      this.#onAllClosed();
    });
  }

  /** Waits up to `graceMs` for running calls to finish, and then closes all connections. */
  async stop(graceMs: number): Promise<void> {
    this.#isStopping = true;
    for (const { session } of this.#connections) session.drain();
    if (this.#connections.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = after(graceMs, resolve);
        this.#onAllClosed = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    for (const { session } of this.#connections) session.socket.destroy();
  }

  #tick(): void {
    for (const { session } of this.#connections) session.tick();
  }
}

function ignore(): void {}
