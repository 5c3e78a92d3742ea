import type { Socket } from "node:net";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { Config } from "../config/config.ts";
import { Consensus, type LogComponents } from "../../consensus/driver/consensus.ts";
import { cryptoRandom } from "../../lib/system/crypto-random.ts";
import { memberClock, nodeClock } from "../../lib/system/node-clock.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import type { NodeDependencies } from "../../member/assembly/node-options.ts";
import type { ClientGuard } from "../../lib/ports/client-guard.ts";
import type { Log, LogStart } from "../../lib/ports/log.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";
import { peerHttpHandler, type PeerHandler } from "../../consensus/transport/peer-http.ts";
import { PeerNetwork } from "../../consensus/transport/peer-network.ts";
import type { PodAddresses } from "../../consensus/transport/pod-addresses.ts";
import { KnownLogs } from "../../member/data-dir/safeguards/known-logs.ts";
import { memberPeerHandler } from "../operator-endpoints/member-endpoints.ts";
import { limitPlaintext } from "./limit-plaintext.ts";
import { PeerPort } from "./peer-port.ts";
import { withServerName } from "./peer-server-name.ts";
import { peerClientTls, peerServerTls, type PeerTlsSettings } from "./peer-tls.ts";
import type { SimpleHandler } from "../operator-endpoints/http-handler.ts";

export interface PeerServerOptions {
  readonly config: Pick<Config, "listenPeerUrls">;
  readonly tls: PeerTlsSettings;
  readonly logger: Logger;
  readonly guard: ClientGuard;
  readonly metrics: Metrics;
  readonly onFatal: (error: unknown) => void;
  /** Receives the address from which each of the operator's requests comes. */
  readonly onOperatorHost?: (host: string) => void;
}

/** The settings for connections between a member and its peers. */
export interface PeerSettings {
  readonly localPeerUrls: readonly string[];
  readonly etcdVersion: string;
  readonly electionTimeoutMs: number;
  /** The source address of outgoing connections. If undefined, the system chooses. */
  readonly localAddress: string | undefined;
  readonly podAddresses: PodAddresses | undefined;
  /** The name that peer certificates must have instead of their host names. */
  readonly serverName: string | undefined;
  /** The directory in which the member records what it knows about its peers. */
  readonly memberFolder: string;
}

/** Serves the peer URLs, and connects consensus to the peer network once the member has recovered its log. */
export class PeerServer {
  readonly #options: PeerServerOptions;
  readonly #port: PeerPort;
  #isStarted = false;
  #serving: { readonly raft: PeerHandler; readonly network: PeerNetwork } | undefined;

  constructor(options: PeerServerOptions) {
    this.#options = options;
    this.#port = new PeerPort(options.config, options.logger, options.guard);
  }

  /** Binds the peer URLs. Rejects with an error that names the URL that cannot be bound. */
  listen(): Promise<void> {
    return this.#port.listen(peerServerTls(this.#options.tls, this.#options.logger));
  }

  /** Returns the peer URLs of the members whose requests are waiting for this member to start. */
  waitingPeerUrls(): readonly string[] {
    return this.#port.waitingPeerUrls();
  }

  /**
   * Starts serving with `handler`, which receives the operator's requests, and also the peers' requests while consensus
   * is not running. If this method is not called, requests wait until consensus starts.
   */
  serve(handler: SimpleHandler): void {
    const getRaftHandler = (): PeerHandler | undefined =>
      this.#serving?.network.isClosed === false ? this.#serving.raft : undefined;
    this.#start(memberPeerHandler(handler, getRaftHandler, this.#options.onOperatorHost));
  }

  /**
   * Reads the saved state about the peers' logs, and returns the function that starts consensus once the member has
   * recovered its own log.
   */
  async prepare(settings: PeerSettings): Promise<NodeDependencies["openLog"]> {
    const knownLogs = await KnownLogs.read(nodeDisk, settings.memberFolder, this.#options.logger);
    return (start, components) => this.#openConsensus(start, components, settings, knownLogs);
  }

  /** Returns those of the given members that may be alive, but have never had a link to this member. */
  unlinkedPeers(ids: readonly NodeId[]): readonly NodeId[] {
    return this.#serving?.network.unlinkedPeers(ids) ?? ids;
  }

  /** Returns the tickets with which this member requests records from its peers. */
  readonly tickets = (): string => this.#serving?.network.tickets.received ?? "";

  /** Closes all peer connections. */
  stop(): void {
    this.#port.stop();
  }

  #start(handler: PeerHandler): void {
    this.#isStarted = true;
    const hasPlaintextPeer = (): boolean => this.#serving?.network.hasPlaintextPeer === true;
    const acceptsBoth = this.#options.tls.security === "where-possible";
    this.#port.start(acceptsBoth ? limitPlaintext(handler, hasPlaintextPeer) : handler);
  }

  #openConsensus(start: LogStart, components: LogComponents, settings: PeerSettings, knownLogs: KnownLogs): Log {
    const { logger, metrics, onFatal: onFailure } = this.#options;
    const clock = memberClock;
    const tls = withServerName(peerClientTls(this.#options.tls, logger), settings.serverName);
    return new Consensus({
      ...start,
      ...components,
      clock,
      logger,
      onFailure,
      random: cryptoRandom,
      connect: (handlers, peers) => {
        const identity = { ...start, logId: hexId(start.logId) };
        const network = new PeerNetwork({
          ...identity,
          ...settings,
          handlers,
          peers,
          logs: knownLogs,
          clock,
          logger,
          tls,
          security: this.#options.tls.security,
          metrics,
          onRoundTrip: (peer, seconds) => components.stats.onRoundTrip?.(peer, seconds),
        });
        const onMemberConnection = (connection: Socket): void => {
          this.#port.trust(connection);
        };
        const raft = peerHttpHandler({ handlers, network, clock: nodeClock, logger, onMemberConnection });
        this.#serving = { raft, network };
        if (!this.#isStarted) this.#start(raft);
        return network;
      },
    });
  }
}
