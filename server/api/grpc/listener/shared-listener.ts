import { createServer, type Server as NetServer, type Socket } from "node:net";
import { guardSocket } from "../../../lib/ports/guard-socket.ts";
import { BACKLOG } from "../../../lib/ports/listen-backlog.ts";
import { enableTcpKeepalive } from "../../../lib/ports/tcp-keepalive.ts";
import { setupShare } from "../../../lib/scheduling/connection-schedulers.ts";
import type { ConnectionLimiter } from "./connection-limiter.ts";
import { ConnectionSetup, type ListenerTls, type Protocol, type ProtocolHandlers } from "./connection-setup.ts";
import { listenIpv6Companion } from "./ipv6-companion.ts";
import { ALL_ADDRESSES, listenArgument, type ListenTarget } from "./listen-target.ts";
import type { SocketAccounts } from "./socket-accounts.ts";

/** The handlers of a listener's connections, and their limits. */
export interface Protocols extends ProtocolHandlers {
  /** Limits the number of connections. If it is unset, there is no limit. */
  readonly limiter?: ConnectionLimiter | undefined;
  readonly accounts?: SocketAccounts | undefined;
  /** Whether connections are accepted even if memory is short, as those of probes must be. */
  readonly isEssential?: boolean;
}

/** A connection that another thread is about to take over. */
export interface Delegation {
  /** Stands in for the connection on this thread. */
  readonly socket: Socket;
  /** Transfers the connection. Calls `onReady` once that thread has set it up. */
  start(onReady: (protocol: Protocol) => void): void;
}

export interface ListenerOptions {
  /** Whether a TLS listener also accepts plaintext connections. The first byte distinguishes them. */
  readonly acceptsPlaintext?: boolean;
  /** Lets other threads set up the connections and do their I/O. Only TCP connections can move between threads. */
  readonly delegate?: ((socket: Socket) => Delegation) | undefined;
}

/** Serves gRPC and plain HTTP on one port, as etcd does. The HTTP/2 preface distinguishes them. */
export class SharedListener {
  readonly #server: NetServer;
  #ipv6Server: NetServer | undefined;
  readonly #setup: ConnectionSetup;

  constructor(
    protocols: Protocols,
    tls: ListenerTls | undefined,
    { acceptsPlaintext = false, delegate }: ListenerOptions = {},
  ) {
    const hasMemory = (socket: Socket): boolean =>
      protocols.isEssential === true || protocols.accounts?.admits(socket) !== false;
    // A crowd is accepted while its connections are still small, so each is checked again after its setup.
    const serve = (protocol: Protocol) => (socket: Socket) =>
      hasMemory(socket) ? protocols[protocol](socket) : void socket.destroy();
    const handlers = { ...protocols, http1: serve("http1"), http2: serve("http2") };
    const setup = new ConnectionSetup(handlers, tls, acceptsPlaintext);
    this.#setup = setup;
    // A socket that has read anything cannot be transferred.
    this.#server = createServer({ noDelay: true, pauseOnConnect: delegate !== undefined }, (accepted) => {
      // More connections may be waiting in the backlog.
      setupShare.record(0);
      if (!hasMemory(accepted)) return void accepted.destroy();
      enableTcpKeepalive(accepted);
      const delegation = delegate?.(accepted);
      const socket = delegation?.socket ?? accepted;
      if (protocols.limiter?.admit(socket) === false) return void accepted.destroy();
      protocols.accounts?.beginSetup(socket);
      if (!delegation) return setup.begin(socket);
      setup.track(socket);
      guardSocket(protocols.guard, socket, () => {
        delegation.start((protocol) => void setup.handOver(socket, protocol));
      });
    });
  }

  /**
   * Resolves once the port accepts connections. Rejects with the system's error if it cannot be bound. `isIpv4Only`
   * leaves the port's IPv6 addresses to another listener.
   */
  async listen(target: ListenTarget, { isIpv4Only = false }: { readonly isIpv4Only?: boolean } = {}): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(listenArgument(target), BACKLOG, () => {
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
    this.#setup.stop();
    this.#server.close();
    this.#ipv6Server?.close();
  }

  /** Closes all connections immediately. */
  destroyConnections(): void {
    this.#setup.destroyConnections();
  }
}
