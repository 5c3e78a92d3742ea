import { randomUUID } from "node:crypto";
import type { ServerResponse } from "node:http";
import { hexId, type Index, type NodeId } from "../../lib/base/ids.ts";
import { ROUGHLY, type Clock, type Timer } from "../../lib/ports/clock.ts";
import type { LogHistory } from "../../lib/ports/log-comparison.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";
import type { Network, PeerAddress, SnapshotBody } from "../../lib/ports/network.ts";
import type { PeerEvents, PeerHandlers } from "../../lib/ports/peer-handlers.ts";
import { decodeConfChange, decodeConfChangeV2 } from "../../lib/proto/raft-codec-confchange.ts";
import { EntryType, MessageType, type Entry, type Message } from "../../lib/proto/raft-message.ts";
import { isLocalMessage, isLocalTarget } from "../raft/local-target.ts";
import type { PeerSecurity } from "./dial-schemes.ts";
import { PROBE_INTERVAL_MS } from "./prober.ts";
import { RecordTickets } from "./record-tickets.ts";
import { fetchHistory } from "./history-call.ts";
import { formatLivePeers, LIVE_PEERS_HEADER, type LivePeers } from "./live-peers.ts";
import { EncodedEntries } from "./message-codec.ts";
import type { NetworkIdentity } from "./network-identity.ts";
import { networkMetrics, type NetworkMetrics } from "./network-metrics.ts";
import { PeerClient, type PeerTls } from "./peer-client.ts";
import { PeerDataCheck, type PeerDataCheckOptions } from "./safeguards/peer-data-check.ts";
import { Peer } from "./peer.ts";
import type { PodAddresses } from "./pod-addresses.ts";
import type { StreamKind } from "./stream-writer.ts";

/** As in etcd, the dial timeout is one second plus the election timeout. */
const BASE_DIAL_TIMEOUT_MS = 1000;
/**
 * The interval between the heartbeats that keep idle streams alive. It is a third of the 5 seconds after which a silent
 * stream counts as dead. Deadlines are checked twice per interval.
 */
const LINK_HEARTBEAT_MS = 5000 / 3;
/**
 * The maximum number of remotes, which is etcd's term for senders that are not known members. A lagging member tracks
 * remotes so that it can respond to peers that joined recently.
 */
export const MAX_REMOTES = 32;
/** How long a response without TLS counts. The probes renew it. */
const PLAINTEXT_PEER_MS = 4 * PROBE_INTERVAL_MS;

export interface PeerNetworkOptions
  extends NetworkIdentity, Pick<PeerDataCheckOptions, "dataOrigin" | "logId" | "logs"> {
  readonly handlers: PeerHandlers;
  readonly peers: readonly PeerAddress[];
  readonly clock: Clock;
  readonly logger: Logger;
  readonly electionTimeoutMs: number;
  readonly tls?: PeerTls | undefined;
  readonly security?: PeerSecurity | undefined;
  /** The source address of connections to peers. By default, the system chooses it. */
  readonly localAddress?: string | undefined;
  /** Set if the member runs in a pod. It then learns its peers' addresses, and passes them on. */
  readonly podAddresses?: PodAddresses | undefined;
  readonly metrics?: Metrics | undefined;
  readonly onRoundTrip?: NetworkMetrics["roundTrip"] | undefined;
}

/**
 * Implements etcd's peer protocol. Each member opens two streams to every peer to receive its messages. It sends on the
 * streams that the peer has opened (`attach`), or by POST while there are none. Peers are identified by ID, because two
 * members may have the same URL.
 */
export class PeerNetwork implements Network {
  readonly metrics: NetworkMetrics;
  readonly identity: NetworkIdentity;
  readonly dataCheck: PeerDataCheck;
  readonly tickets = new RecordTickets();
  readonly #options: PeerNetworkOptions;
  readonly #client: PeerClient;
  readonly #events: PeerEvents;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #unreachable = new Set<NodeId>();
  readonly #ticker: Timer;
  #ticks = 0;
  #isClosed = false;

  constructor(options: PeerNetworkOptions) {
    const { handlers, clock, logger, tls, security, localAddress, selfId, clusterId, localPeerUrls } = options;
    this.#options = options;
    const { etcdVersion, hasEarlyCommit } = options;
    this.identity = { selfId, clusterId, localPeerUrls, etcdVersion, hasEarlyCommit, ticket: this.tickets.own };
    this.dataCheck = new PeerDataCheck({
      ...options,
      hasLeader: () => handlers.hasLeader(),
      isStandby: () => handlers.isStandby(),
      onPeerProcess: (id) => handlers.onPeerProcess(id),
      incarnation: randomUUID(),
      comparison: handlers.comparison,
      isKnown: (id) => handlers.isKnown(id),
      onEntriesLost: (id) => this.#peers.get(id)?.dropQueued(),
      onRejoined: (id) => {
        handlers.onRejoined(id);
      },
    });
    const dialTimeoutMs = BASE_DIAL_TIMEOUT_MS + options.electionTimeoutMs;
    const { podAddresses } = options;
    this.#client = new PeerClient({ tls, security, localAddress, podAddresses, clock, dialTimeoutMs });
    this.metrics = networkMetrics(options.metrics, selfId, (id) => handlers.isRemoved(id), options.onRoundTrip);
    this.#events = {
      onRemoved: (id) => {
        if (!this.#isClosed) handlers.onRemoved(id);
      },
      onDataMismatch: (id, mismatch) => {
        if (!this.#isClosed) handlers.onDataMismatch(id, mismatch);
      },
      onPeerGone: (id) => {
        if (!this.#isClosed) handlers.onPeerGone(id);
      },
      onPeerDisconnected: (id) => handlers.onPeerDisconnected(id),
      onSnapshotSent: (id, isDelivered) => handlers.onSnapshotSent(id, isDelivered),
    };
    for (const peer of options.peers) this.addPeer(peer);
    this.#ticker = clock.every(LINK_HEARTBEAT_MS / 2, () => this.#tick(), ROUGHLY);
    logger.info("started peer network", { "local-member-id": hexId(selfId), "cluster-id": hexId(clusterId) });
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether a peer that has no TLS has responded recently. */
  get hasPlaintextPeer(): boolean {
    return this.#options.clock.monotonicMs() - this.#client.plaintextPeerSeenMs < PLAINTEXT_PEER_MS;
  }

  send(messages: readonly Message[]): void {
    const entryCache = new EncodedEntries();
    const peersToFlush = new Set<Peer>();
    for (const message of messages) {
      const peer = this.#peers.get(message.to);
      if (!peer) continue;
      peer.queue(message, entryCache);
      peersToFlush.add(peer);
    }
    for (const peer of peersToFlush) peer.flush();
  }

  sendSnapshot(message: Message, body: SnapshotBody): void {
    const peer = this.#peers.get(message.to);
    if (peer) peer.sendSnapshot(message, body);
    else void this.#abandonSnapshot(message, body);
  }

  canSendNow(id: NodeId): boolean {
    return this.#peers.get(id)?.canSendNow ?? false;
  }

  withdrawProposals(): void {
    for (const peer of this.#peers.values()) peer.withdrawProposals();
  }

  afterPause(): void {
    for (const peer of this.#peers.values()) peer.afterPause();
  }

  addPeer(peer: PeerAddress): void {
    if (this.#isClosed || peer.id === this.identity.selfId) return;
    const existing = this.#peers.get(peer.id);
    if (existing) {
      existing.update(peer.peerUrls);
      if (!existing.isStarted) existing.start();
      return;
    }
    const added = this.#makePeer(peer);
    this.#peers.set(peer.id, added);
    added.start();
    this.#options.logger.info("added remote peer", {
      "remote-peer-id": hexId(peer.id),
      "remote-peer-urls": peer.peerUrls,
    });
  }

  updatePeer(peer: PeerAddress): void {
    this.#peers.get(peer.id)?.update(peer.peerUrls);
  }

  removePeer(id: NodeId): void {
    this.tickets.forget(id);
    const peer = this.#peers.get(id);
    if (!peer) return;
    this.#peers.delete(id);
    void peer.close();
    this.metrics.forget(id);
    this.#options.logs?.forgetRemoved((member) => this.#options.handlers.isRemoved(member));
    this.#options.logger.info("removed remote peer", { "removed-remote-peer-id": hexId(id) });
  }

  activeSinceMs(id: NodeId): number | undefined {
    return this.#peers.get(id)?.activeSinceMs;
  }

  isSeenSincePause(id: NodeId): boolean {
    return this.#peers.get(id)?.isSeenSincePause ?? false;
  }

  acceptsAnnouncements(id: NodeId): boolean {
    return this.#peers.get(id)?.acceptsAnnouncements ?? false;
  }

  reportedIndex(id: NodeId): Index {
    return this.#options.logs?.appliedIndex(id) ?? 0;
  }

  /** A member that was away may know a new leader only by the URLs that its requests name. */
  fetchHistory(id: NodeId): Promise<LogHistory> {
    const urls = [...(this.#peers.get(id)?.urls ?? []), ...this.dataCheck.processes.advertisedUrls(id)];
    return fetchHistory(this.#client, this.identity.clusterId, urls);
  }

  isEtcd(id: NodeId): boolean {
    return this.dataCheck.isEtcd(id);
  }

  /**
   * Returns the streams that the peer has opened to this member. Messages use those streams, or POST if there are none.
   */
  streamsTo(id: NodeId): readonly StreamKind[] {
    return this.#peers.get(id)?.attachedStreams ?? [];
  }

  /**
   * Returns those of the given members that may be alive, but whose streams to and from this member have never all been
   * open. A member counts as dead if this member is not in contact with it, and its peers have reported the same.
   */
  unlinkedPeers(ids: readonly NodeId[]): readonly NodeId[] {
    const reports = [...this.#peers.values()].map(({ link }) => link.livePeers).filter((live) => live !== undefined);
    return ids.filter((id) => {
      const peer = this.#peers.get(id);
      if (!peer || peer.link.wasEstablished) return false;
      return peer.isLive || reports.length === 0 || reports.some((live) => live.has(id));
    });
  }

  /** Returns the bytes that are buffered for the peer. */
  pendingBytesTo(id: NodeId): number {
    return this.#peers.get(id)?.pendingBytes ?? 0;
  }

  /** Adds a sender that is not a known member, so that responses can be sent to it by POST. */
  addRemote(id: NodeId, peerUrls: readonly string[]): void {
    const { handlers, logger } = this.#options;
    if (this.#isClosed || id === this.identity.selfId || this.#peers.has(id) || handlers.isRemoved(id)) return;
    const validUrls = peerUrls.filter((url) => URL.canParse(url));
    const remotes = [...this.#peers.values()].filter((peer) => !peer.isStarted);
    if (validUrls.length === 0 || remotes.length >= MAX_REMOTES) return;
    this.#peers.set(id, this.#makePeer({ id, peerUrls: validUrls }));
    logger.info("added new remote peer", { "remote-peer-id": hexId(id), "remote-peer-urls": validUrls });
  }

  /**
   * Attaches a stream that a peer has opened, so that messages for that peer are written to `response`. Returns false
   * if the peer is not a known member.
   */
  attach(id: NodeId, kind: StreamKind, response: ServerResponse): boolean {
    const peer = this.#peers.get(id);
    if (!peer?.isStarted || !this.#options.handlers.isKnown(id)) return false;
    if (this.#options.podAddresses) response.setHeader(LIVE_PEERS_HEADER, formatLivePeers(this.#livePeers()));
    this.tickets.onStream(id, response.req.headers);
    peer.attach(kind, response);
    if (kind === "message") this.#options.handlers.onPeerConnected(id);
    return true;
  }

  /** Passes a received message to Raft. If the message is rejected, it returns the reason instead. */
  deliver(message: Message): string | undefined {
    const problem = this.validateMessage(message);
    if (problem === undefined) this.#options.handlers.onMessage(message);
    else {
      this.metrics.receiveFailed(message.from);
      this.#options.logger.debug("refused raft message", { from: hexId(message.from), reason: problem });
    }
    return problem;
  }

  /**
   * Returns the reason why a message must not reach Raft, or undefined if it is valid. A MsgSnap is valid only together
   * with its body.
   */
  validateMessage({ type, from, to, entries }: Message, hasSnapshotBody = false): string | undefined {
    if (isLocalMessage(type) || isLocalTarget(from)) return "local message";
    if (to !== this.identity.selfId) return "message to another member";
    if (this.#options.handlers.isRemoved(from)) return "message from removed member";
    if ((type === MessageType.Snap) !== hasSnapshotBody) return "snapshot message without snapshot data";
    // Raft decodes a configuration change before it appends it, and a malformed one would crash the member.
    if (type === MessageType.Prop && !entries.every(isDecodable)) return "malformed configuration change";
    return undefined;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#ticker.cancel();
    const closed = [...this.#peers.values()].map((peer) => peer.close());
    this.#peers.clear();
    await Promise.all(closed);
    this.#client.close();
  }

  #livePeers(): LivePeers {
    const live = [...this.#peers.values()].filter((peer) => peer.isStarted && peer.isLive);
    return new Map(live.map(({ id, link }) => [id, link.sourceAddress]));
  }

  /**
   * Takes the addresses that a peer has listed, for the members that this member is not in contact with. Two restarted
   * members that each resolve the other to its old address can find each other only through a third.
   */
  #learnAddresses(livePeers: LivePeers): void {
    for (const [id, address] of livePeers) {
      const peer = this.#peers.get(id);
      if (peer && !peer.isLive && address !== undefined) peer.learnAddress(address);
    }
  }

  #makePeer(address: PeerAddress): Peer {
    const { clock, logger } = this.#options;
    return new Peer({
      address,
      clock,
      logger,
      identity: this.identity,
      dataCheck: this.dataCheck,
      client: this.#client,
      podAddresses: this.#options.podAddresses,
      metrics: this.metrics,
      onLivePeers: (livePeers) => {
        this.#learnAddresses(livePeers);
      },
      onMessage: (message) => {
        this.deliver(message);
      },
      onUnreachable: () => {
        this.#reportUnreachable(address.id);
      },
      events: this.#events,
    });
  }

  /**
   * Reports an unreachable peer in a later event-loop iteration, because Raft may still be emitting the messages that
   * could not be sent.
   */
  #reportUnreachable(id: NodeId): void {
    if (this.#unreachable.has(id)) return;
    this.#unreachable.add(id);
    this.#options.clock.nextIteration(() => {
      this.#unreachable.delete(id);
      if (!this.#isClosed) this.#options.handlers.onUnreachable(id);
    });
  }

  async #abandonSnapshot({ to }: Message, body: SnapshotBody): Promise<void> {
    try {
      await body.release();
    } catch (error) {
      this.#options.logger.warn("failed to release database snapshot", { error: (error as Error).message });
    }
    this.#options.handlers.onSnapshotSent(to, false);
  }

  #tick(): void {
    this.#ticks++;
    this.#options.handlers.checkForPause();
    for (const peer of this.#peers.values()) {
      peer.checkDeadlines();
      if (this.#ticks % 2 === 0) peer.heartbeat(this.#options.handlers.comparison.appliedIndexToReport());
    }
  }
}

/** Checks that a proposed configuration change can be decoded. Entries of other types always pass. */
function isDecodable({ type, data = new Uint8Array() }: Entry): boolean {
  try {
    if (type === EntryType.ConfChange) decodeConfChange(data);
    if (type === EntryType.ConfChangeV2) decodeConfChangeV2(data);
    return true;
  } catch {
    return false;
  }
}
