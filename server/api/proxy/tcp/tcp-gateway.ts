import { createServer, type Server, type Socket } from "node:net";
import { messageOf } from "../../../lib/base/message-of.ts";
import type { ClientGuard } from "../../../lib/ports/client-guard.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import { guardSocket } from "../../../lib/ports/guard-socket.ts";
import { BACKLOG } from "../../../lib/ports/listen-backlog.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { Random } from "../../../lib/base/prng.ts";
import { Link } from "./link.ts";
import { MemberProbe } from "./member-probe.ts";
import { addressOf, RemotePicker, type Remote } from "./remote-picker.ts";
import { RemoteResolver } from "./remote-resolver.ts";
import { PROBE_INTERVAL_MS, SilenceMonitor, type Silence } from "./silence-monitor.ts";

/** The retry delay to use if the configured one is 0 (etcd's tcpproxy). */
const DEFAULT_RETRY_DELAY_MS = 5 * 60 * 1000;

/** The configuration and dependencies of a TCP gateway. */
export interface TcpGatewayOptions {
  readonly remotes: readonly Remote[];
  /** The interval at which remotes that refused a connection are tried again. */
  readonly retryDelayMs: number;
  /**
   * If set, the gateway probes the remotes, and resets its connections to a machine that is silent for this long. The
   * probes then replace the retries.
   */
  readonly silenceTimeoutMs?: number | undefined;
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
  readonly #picker: RemotePicker;
  readonly #server: Server;
  readonly #links = new Set<Link>();
  #resolver: RemoteResolver | undefined;
  #monitor: SilenceMonitor | undefined;

  constructor(options: TcpGatewayOptions) {
    this.#options = options;
    this.#picker = new RemotePicker(options.remotes, options.random);
    // When one side half-closes the connection, the other side can keep sending until it closes too.
    this.#server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true }, (client) => {
      guardSocket(options.guard, client, () => this.#serve(client));
    });
    this.#server.maxConnections = options.maxConnections;
  }

  /** Resolves with the port once the gateway is listening. Rejects with the system's error. */
  async listen(target: { readonly host: string; readonly port: number }): Promise<number> {
    const { logger, clock, remotes, silenceTimeoutMs } = this.#options;
    if (silenceTimeoutMs === undefined) clock.every(this.#retryDelayMs, () => this.#retryInactive());
    else await this.#startProbing(silenceTimeoutMs);
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      // As in Go, 0.0.0.0 includes IPv6. Without a host, Node listens on both families if the machine has them.
      const host = target.host === "0.0.0.0" || target.host === "::" ? undefined : target.host;
      this.#server.listen({ host, port: target.port, backlog: BACKLOG }, () => {
        this.#server.off("error", reject);
        resolve();
      });
    });
    logger.info("ready to proxy client requests", { endpoints: remotes.map(addressOf) });
    const address = this.#server.address();
    return typeof address === "object" && address !== null ? address.port : target.port;
  }

  /** Sends new connections to these remotes. Existing connections stay where they are. */
  async replaceRemotes(remotes: readonly Remote[]): Promise<void> {
    if (this.#resolver) await this.#resolver.replace(remotes);
    else this.#picker.replace(remotes);
  }

  close(): void {
    this.#server.close();
    this.#resolver?.close();
    this.#monitor?.close();
  }

  get #retryDelayMs(): number {
    return this.#options.retryDelayMs || DEFAULT_RETRY_DELAY_MS;
  }

  /** Connects a client to the first remote that accepts a connection. */
  async #serve(client: Socket): Promise<void> {
    client.on("error", () => client.destroy());
    for (let remote = this.#picker.pick(); remote !== undefined; remote = this.#picker.pick()) {
      const link = this.#dial(remote);
      try {
        await link.connected;
      } catch (error) {
        this.#deactivate(remote, error);
        continue;
      }
      const address = addressOf(remote);
      link.carry(client, () => this.#monitor?.recordData(address));
      return;
    }
    client.destroy();
  }

  #dial(remote: Remote): Link {
    const link = new Link(remote, this.#options.clock);
    this.#links.add(link);
    link.member.once("close", () => this.#links.delete(link));
    return link;
  }

  #retryInactive(): void {
    for (const remote of this.#picker.inactive) void this.#tryReactivate(remote);
  }

  async #tryReactivate(remote: Remote): Promise<void> {
    try {
      const link = this.#dial(remote);
      await link.connected;
      link.member.destroy();
      this.#activate(remote);
    } catch (error) {
      const fields = this.#logFields(remote, error);
      this.#options.logger.warn("failed to activate endpoint (stay inactive for another interval)", fields);
    }
  }

  async #startProbing(timeoutMs: number): Promise<void> {
    const { clock, logger, remotes } = this.#options;
    this.#resolver = new RemoteResolver({
      clock,
      logger,
      onChange: (resolved) => this.#picker.replace(resolved),
      isServing: (remote) => this.#picker.isActive(remote),
    });
    await this.#resolver.replace(remotes);
    this.#monitor = new SilenceMonitor({
      timeoutMs,
      clock,
      // A machine may lose its name, or its place in the list, before its clients have left.
      remotes: () => [...this.#picker.remotes, ...[...this.#links].map(({ remote }) => remote)],
      createProbe: (remote, onAnswer) => new MemberProbe(remote, timeoutMs, onAnswer),
      onAnswer: (remote, answer) => {
        if (answer === "accepted") this.#activate(remote);
        else this.#deactivate(remote, "connection refused");
      },
      onSilence: (remote, silence) => this.#avoid(remote, silence),
    });
  }

  /** Sends new and waiting clients to the other remotes. Only a dead machine loses the clients that it has. */
  #avoid(remote: Remote, silence: Silence): void {
    const [address, reason] = [addressOf(remote), "connection attempts get no answer"];
    const links = [...this.#links].filter((link) => addressOf(link.remote) === address);
    this.#deactivate(remote, reason);
    if (silence === "dead") {
      const connections = links.filter(({ member }) => !member.connecting).length;
      this.#options.logger.warn("closing the connections to a silent machine", { address, connections });
      for (const link of links) link.reset();
    }
    for (const link of links) link.cancelDial(reason);
  }

  #activate(remote: Remote): void {
    if (this.#picker.activate(remote)) this.#options.logger.info("activated", { address: addressOf(remote) });
  }

  #deactivate(remote: Remote, error: unknown): void {
    if (this.#picker.deactivate(remote))
      this.#options.logger.warn("deactivated endpoint", this.#logFields(remote, error));
  }

  #logFields(remote: Remote, error: unknown): Readonly<Record<string, unknown>> {
    const intervalMs = this.#monitor ? PROBE_INTERVAL_MS : this.#retryDelayMs;
    return { address: addressOf(remote), interval: `${String(intervalMs / 1000)}s`, error: messageOf(error) };
  }
}
