import type { ServerResponse } from "node:http";
import { hexId, type Index, type NodeId } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { PeerAddress, SnapshotBody } from "../../lib/ports/network.ts";
import type { PeerEvents } from "../../lib/ports/peer-handlers.ts";
import { MessageType, type Message } from "../../lib/proto/raft-message.ts";
import { DialBackoff } from "./dial-backoff.ts";
import { parseLivePeers, type LivePeers } from "./live-peers.ts";
import { isLinkHeartbeat, type EncodedEntries } from "./message-codec.ts";
import { EARLY_COMMIT_HEADER, getHeader, type NetworkIdentity } from "./network-identity.ts";
import type { NetworkMetrics } from "./network-metrics.ts";
import type { PeerClient } from "./peer-client.ts";
import { isSentByEtcd, type PeerDataCheck } from "./safeguards/peer-data-check.ts";
import { PeerLink } from "./peer-link.ts";
import { PeerStatus } from "./peer-status.ts";
import { Pipeline } from "./pipeline.ts";
import { sourceAddress, type PodAddresses } from "./pod-addresses.ts";
import { Prober } from "./prober.ts";
import { ProposalWithdrawal } from "./proposal-withdrawal.ts";
import { SnapshotChannel } from "./snapshot-channel.ts";
import { StreamReader } from "./stream-reader.ts";
import { StreamWriter, type StreamKind } from "./stream-writer.ts";
import { UrlPicker } from "./url-picker.ts";

export interface PeerOptions {
  readonly identity: NetworkIdentity;
  readonly dataCheck: PeerDataCheck;
  readonly address: PeerAddress;
  readonly client: PeerClient;
  readonly podAddresses: PodAddresses | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: NetworkMetrics;
  readonly onMessage: (message: Message) => void;
  readonly onLivePeers: (peers: LivePeers) => void;
  readonly onUnreachable: () => void;
  readonly events: PeerEvents;
}

const STREAM_KINDS: readonly StreamKind[] = ["msgapp", "message"];

/**
 * Manages all channels to one peer: the streams in both directions, snapshot transfers, and the pipeline, which sends
 * single messages by POST while there is no stream.
 */
export class Peer {
  readonly id: NodeId;
  readonly link: PeerLink;
  readonly #options: PeerOptions;
  readonly #urls: UrlPicker;
  readonly #status: PeerStatus;
  readonly #dialBackoff: DialBackoff;
  readonly #writers: Readonly<Record<StreamKind, StreamWriter>>;
  readonly #pipeline: Pipeline;
  readonly #withdrawal: ProposalWithdrawal;
  readonly #snapshots: SnapshotChannel;
  #isClosed = false;
  #readers: readonly StreamReader[] = [];
  #prober: Prober | undefined;
  #hasDroppedMessages = false;
  /** Whether the request for the latest append stream asked for announcements. */
  #hasRequestedAnnouncements = false;
  #lastPauseEndMs = Number.NEGATIVE_INFINITY;

  constructor(options: PeerOptions) {
    const { identity, dataCheck, address, client, clock, logger, metrics } = options;
    this.#options = options;
    this.id = address.id;
    this.link = new PeerLink(clock);
    this.#urls = new UrlPicker(address.peerUrls);
    this.#status = new PeerStatus({ peerId: address.id, clock, logger, metrics });
    this.#dialBackoff = new DialBackoff({
      clock,
      onReachable: () => {
        this.#pipeline.resume();
      },
      onFailed: () => {
        this.#pipeline.drop();
      },
      onGone: () => options.events.onPeerGone(this.id),
    });
    this.#writers = { msgapp: this.#makeWriter("msgapp"), message: this.#makeWriter("message") };
    this.#withdrawal = new ProposalWithdrawal({
      clock,
      hasReceivedSince: (ms) => this.#hasReceivedSince(ms),
      closeStream: () => {
        this.#writers.message.close();
      },
    });
    this.#snapshots = new SnapshotChannel({ ...options, peerId: address.id, urls: this.#urls, status: this.#status });
    this.#pipeline = new Pipeline({
      identity,
      dataCheck,
      client,
      peerId: address.id,
      urls: this.#urls,
      status: this.#status,
      // If this member dials no streams to the peer, only the pipeline can find out whether the peer is reachable.
      mayPost: () => !this.isStarted || this.#dialBackoff.isReachable,
      onSent: (bytes) => {
        metrics.sentBytes(this.id, bytes);
      },
      onLost: () => {
        this.#reportSendFailure();
      },
      events: options.events,
    });
  }

  /**
   * Whether `start` has been called. False for a peer that is not a known member (etcd's "remote"), to which messages
   * are sent only through the pipeline.
   */
  get isStarted(): boolean {
    return this.#prober !== undefined;
  }

  get urls(): readonly string[] {
    return this.#urls.urls;
  }

  get activeSinceMs(): number | undefined {
    return this.#status.activeSinceMs;
  }

  /** Whether this member is in contact with the peer, in either direction. */
  get isLive(): boolean {
    return this.activeSinceMs !== undefined || (this.#writers.message.isAttached && this.link.isRecentlyAttached);
  }

  /** Whether any of the peer's streams has delivered data since this process last paused. */
  get isSeenSincePause(): boolean {
    return this.#hasReceivedSince(this.#lastPauseEndMs);
  }

  get attachedStreams(): readonly StreamKind[] {
    return STREAM_KINDS.filter((kind) => this.#writers[kind].isAttached);
  }

  /** Whether a message other than an append would be sent immediately. */
  get canSendNow(): boolean {
    const { message } = this.#writers;
    return message.isAttached ? message.canSendNow : this.#pipeline.isIdle;
  }

  get acceptsAnnouncements(): boolean {
    return this.#hasRequestedAnnouncements && this.#writers.msgapp.isAttached;
  }

  get pendingBytes(): number {
    return this.#writers.msgapp.pendingBytes + this.#writers.message.pendingBytes;
  }

  /** Opens the streams on which this member receives the peer's messages. */
  start(): void {
    const { identity, dataCheck, client, clock, logger, metrics, events, onMessage } = this.#options;
    const makeReader = (kind: StreamKind): StreamReader =>
      new StreamReader({
        kind,
        identity,
        dataCheck,
        client,
        clock,
        events,
        onAccepted: (headers) => {
          const livePeers = parseLivePeers(headers);
          this.link.onAccepted(kind, livePeers);
          if (livePeers) this.#options.onLivePeers(livePeers);
        },
        onEnded: () => {
          if (kind === "message") events.onPeerDisconnected(this.id);
        },
        peerId: this.id,
        urls: this.#urls,
        status: this.#status,
        dialBackoff: this.#dialBackoff,
        onMessages: (messages, bytes) => {
          metrics.receivedBytes(this.id, bytes);
          for (const message of messages) {
            if (isLinkHeartbeat(message)) dataCheck.recordAppliedIndex(this.id, message.commit);
            else onMessage(message);
          }
        },
      });
    this.#readers = STREAM_KINDS.map(makeReader);
    const isReachable = (): boolean => this.#dialBackoff.isReachable;
    this.#prober = new Prober({ client, clock, logger, metrics, peerId: this.id, urls: this.#urls, isReachable });
  }

  update(urls: readonly string[]): void {
    this.#urls.update(urls);
    this.#dialBackoff.retryNow();
  }

  /** Dials the peer's pod at this address from now on, instead of the one that DNS returns. */
  learnAddress(address: string): void {
    if (!this.#options.podAddresses?.learn(this.#urls.urls, address)) return;
    for (const reader of this.#readers) reader.cancelConnecting();
    this.#dialBackoff.retryNow();
  }

  /** Attaches a stream that the peer has opened, so that messages for the peer are written to `response`. */
  attach(kind: StreamKind, response: ServerResponse): void {
    const address = sourceAddress(response.req.socket);
    this.link.onAttached(kind, address);
    if (kind === "msgapp")
      this.#hasRequestedAnnouncements = getHeader(response.req.headers, EARLY_COMMIT_HEADER) === "1";
    this.#writers[kind].attach(response, isSentByEtcd(response.req.headers));
    if (address !== undefined) this.learnAddress(address);
    this.#dialBackoff.retryNow();
    this.#options.logger.info("established TCP streaming connection with remote peer", {
      "stream-writer-type": kind,
      "remote-peer-id": hexId(this.id),
    });
  }

  /**
   * Queues a message on the best available channel, for `flush` to send. A proposal is dropped unless it can be sent
   * immediately, because its client may abandon it later, and a queued message cannot be withdrawn.
   */
  queue(message: Message, entryCache: EncodedEntries): void {
    const { msgapp, message: messageWriter } = this.#writers;
    const isProposal = message.type === MessageType.Prop;
    if (isProposal) this.#withdrawal.onProposalSent();
    let isAccepted: boolean;
    if (isProposal && !this.canSendNow) isAccepted = false;
    else if (message.type === MessageType.Announce)
      isAccepted = this.acceptsAnnouncements && msgapp.push(message, entryCache);
    else if (message.type === MessageType.App && msgapp.isAttached) isAccepted = msgapp.push(message, entryCache);
    else if (messageWriter.isAttached) isAccepted = messageWriter.push(message, entryCache);
    else isAccepted = this.#pipeline.push(message);
    if (!isAccepted) this.#hasDroppedMessages = true;
  }

  /** Sends the messages that were queued in this event-loop iteration, in one write per stream. */
  flush(): void {
    this.#writers.msgapp.flush();
    this.#writers.message.flush();
    if (!this.#hasDroppedMessages) return;
    this.#hasDroppedMessages = false;
    this.#reportSendFailure();
  }

  /**
   * Drops the messages that are queued in the pipeline. Call it when the peer has lost log entries, because those
   * messages assume that the peer still has them.
   */
  dropQueued(): void {
    this.#pipeline.drop();
  }

  /** Closes the message stream if the peer is unresponsive, because an abandoned proposal may be buffered in it. */
  withdrawProposals(): void {
    this.#withdrawal.withdraw();
  }

  /** Streams a snapshot. A transfer to the same peer that is still in progress is aborted first. */
  sendSnapshot(message: Message, body: SnapshotBody): void {
    this.#snapshots.send(message, body);
  }

  /**
   * Restarts the stream deadlines after a process pause, so that the pause does not count toward the peer's timeout.
   */
  afterPause(): void {
    for (const reader of this.#readers) reader.afterPause();
    this.#lastPauseEndMs = this.#options.clock.monotonicMs();
    for (const writer of Object.values(this.#writers)) writer.afterPause();
  }

  /** Closes streams that have timed out. Call it several times per timeout period. */
  checkDeadlines(): void {
    for (const reader of this.#readers) reader.checkDeadline();
    for (const writer of Object.values(this.#writers)) writer.checkDeadline();
  }

  heartbeat(applied: Index): void {
    for (const writer of Object.values(this.#writers)) writer.heartbeat(applied);
  }

  /** Closes all channels, and resolves when no snapshot transfer is in progress. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const snapshotsClosed = this.#snapshots.close();
    this.#withdrawal.cancel();
    this.#prober?.close();
    this.#dialBackoff.close();
    for (const reader of this.#readers) reader.close();
    for (const writer of Object.values(this.#writers)) writer.close();
    this.#pipeline.close();
    await snapshotsClosed;
  }

  #hasReceivedSince(ms: number): boolean {
    return this.#readers.some((reader) => reader.hasReceivedSince(ms));
  }

  #makeWriter(kind: StreamKind): StreamWriter {
    const { clock, logger, metrics } = this.#options;
    return new StreamWriter({
      kind,
      clock,
      onSent: (bytes) => {
        metrics.sentBytes(this.id, bytes);
      },
      onLost: (hadQueue) => {
        if (this.#isClosed) return;
        logger.warn("lost TCP streaming connection with remote peer", {
          "stream-writer-type": kind,
          "remote-peer-id": hexId(this.id),
        });
        if (hadQueue) this.#reportSendFailure();
      },
    });
  }

  #reportSendFailure(): void {
    if (this.#isClosed) return;
    this.#options.metrics.sendFailed(this.id);
    this.#options.onUnreachable();
  }
}
