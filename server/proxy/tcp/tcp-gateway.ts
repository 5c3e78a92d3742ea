import { connect, createServer, type Server, type Socket } from "node:net";
import { messageOf } from "../../base/message-of.ts";
import type { ClientGuard } from "../../ports/client-guard.ts";
import type { Clock } from "../../ports/clock.ts";
import { guardSocket } from "../../ports/guard-socket.ts";
import type { Logger } from "../../ports/logger.ts";
import type { Random } from "../../base/prng.ts";
import { RemotePicker, type Remote } from "./remote-picker.ts";

/** The retry delay to use if the configured one is 0 (etcd's tcpproxy). */
const DEFAULT_RETRY_DELAY_MS = 5 * 60 * 1000;
/** How long a member may take to accept a connection. The kernel would try a dead node for two minutes. */
export const DIAL_TIMEOUT_MS = 10_000;
/** The TCP keepalive time of a connection to a member, for clients that send no pings of their own. */
const KEEPALIVE_MS = 15_000;

/** The configuration and dependencies of a TCP gateway. */
export interface TcpGatewayOptions {
  readonly remotes: readonly Remote[];
  /** The interval at which remotes that refused a connection are tried again. */
  readonly retryDelayMs: number;
  /**
   * The maximum number of client connections. Further ones are closed. Each accepted connection also needs a connection
   * to a member.
   */
  readonly maxConnections: number;
  /** Contains unexpected errors, so that a bug affects only the connection in which it occurred. */
  readonly guard: ClientGuard;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly random: Random;
}

/** Forwards each TCP connection unchanged to a member that accepts it. */
export class TcpGateway {
  readonly #options: TcpGatewayOptions;
  readonly #picker: RemotePicker<Remote>;
  readonly #retryDelayMs: number;
  readonly #server: Server;

  constructor(options: TcpGatewayOptions) {
    this.#options = options;
    this.#retryDelayMs = options.retryDelayMs === 0 ? DEFAULT_RETRY_DELAY_MS : options.retryDelayMs;
    this.#picker = new RemotePicker(options.remotes, options.random);
    // When one side half-closes the connection, the other side can keep sending until it closes too.
    this.#server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true }, (client) => {
      guardSocket(options.guard, client, () => this.#serve(client));
    });
    this.#server.maxConnections = options.maxConnections;
  }

  /** Resolves with the port once the gateway is listening. Rejects with the system's error. */
  async listen(target: { readonly host: string; readonly port: number }): Promise<number> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      // As in Go, 0.0.0.0 includes IPv6. Without a host, Node listens on both families if the machine has them.
      this.#server.listen(target.host === "0.0.0.0" ? { port: target.port } : target, () => {
        this.#server.off("error", reject);
        resolve();
      });
    });
    const { logger, clock, remotes } = this.#options;
    logger.info("ready to proxy client requests", { endpoints: remotes.map(addressOf) });
    clock.every(this.#retryDelayMs, () => {
      for (const remote of this.#picker.inactive) void this.#tryReactivate(remote);
    });
    const address = this.#server.address();
    return typeof address === "object" && address !== null ? address.port : target.port;
  }

  close(): void {
    this.#server.close();
  }

  async #serve(client: Socket): Promise<void> {
    client.on("error", () => client.destroy());
    const member = await this.#connect();
    if (!member) {
      client.destroy();
      return;
    }
    pipeBothWays(client, member);
  }

  /** Connects to a member. Returns undefined if no remote accepts the connection. */
  async #connect(): Promise<Socket | undefined> {
    for (let remote = this.#picker.pick(); remote !== undefined; remote = this.#picker.pick()) {
      try {
        return await dial(remote, this.#options.clock);
      } catch (error) {
        this.#picker.deactivate(remote);
        this.#options.logger.warn("deactivated endpoint", this.#logFields(remote, error));
      }
    }
    return undefined;
  }

  async #tryReactivate(remote: Remote): Promise<void> {
    const { logger } = this.#options;
    try {
      (await dial(remote, this.#options.clock)).destroy();
      this.#picker.activate(remote);
      logger.info("activated", { address: addressOf(remote) });
    } catch (error) {
      logger.warn("failed to activate endpoint (stay inactive for another interval)", this.#logFields(remote, error));
    }
  }

  #logFields(remote: Remote, error: unknown): Readonly<Record<string, unknown>> {
    const reason = messageOf(error);
    return { address: addressOf(remote), interval: `${String(this.#retryDelayMs / 1000)}s`, error: reason };
  }
}

/** Formats a remote as `host:port` for the log. */
export function addressOf({ host, port }: Remote): string {
  return `${host.includes(":") ? `[${host}]` : host}:${String(port)}`;
}

function dial({ host, port }: Remote, clock: Clock): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, allowHalfOpen: true, noDelay: true });
    const timer = clock.after(DIAL_TIMEOUT_MS, () => socket.destroy(new Error("the connection attempt timed out")));
    socket.once("error", reject).once("close", () => timer.cancel());
    socket.once("connect", () => {
      timer.cancel();
      socket.setKeepAlive(true, KEEPALIVE_MS);
      socket.off("error", reject);
      resolve(socket);
    });
  });
}

/** Pipes data in both directions. When either socket fails or closes, the other is destroyed. */
function pipeBothWays(client: Socket, member: Socket): void {
  for (const [from, to] of [
    [client, member],
    [member, client],
  ] as const) {
    from.pipe(to);
    from.on("error", () => to.destroy());
    from.on("close", () => to.destroy());
  }
}
