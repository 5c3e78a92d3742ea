import { historyFrom } from "#/server/lib/base/term-history.ts";
import type { LogHistory } from "#/server/lib/ports/log-comparison.ts";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer, type ServerOptions as TlsServerOptions } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { onTestFinished } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { ClusterId, NodeId } from "#/server/lib/base/ids.ts";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import type { Clock } from "#/server/lib/ports/clock.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import type { Metrics } from "#/server/lib/ports/metrics.ts";
import type { PeerLogs } from "#/server/consensus/transport/safeguards/peer-data-check.ts";
import type { PeerAddress } from "#/server/lib/ports/network.ts";
import type { PeerHandlers } from "#/server/lib/ports/peer-handlers.ts";
import { MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import type { PeerTls } from "#/server/consensus/transport/peer-client.ts";
import { PEER_SERVER_OPTIONS, peerHttpHandler } from "#/server/consensus/transport/peer-http.ts";
import { guardRequests } from "#/server/api/grpc/http1/guarded-requests.ts";
import { PeerNetwork } from "#/server/consensus/transport/peer-network.ts";
import type { PodAddresses } from "#/server/consensus/transport/pod-addresses.ts";
import { recordingGuard } from "../harness/strict-guard.ts";
import { waitUntil } from "../time/wait-until.ts";

export const CLUSTER = 0xddf4329fc855aa38n;
/** `N1`, `N2` and `N3` are the IDs of three members. */
export const N1 = 0x9ee4bcfe6709567fn;
export const N2 = 0xc1dda8f7168399ban;
export const N3 = 0x69aa302db9d76d0an;

/** Builds a message from the given fields. By default it goes from N1 to N2. */
export function message(fields: Partial<Message> & Pick<Message, "type">): Message {
  return makeMessage({ to: N2, from: N1, ...fields });
}

/** Builds a heartbeat that a test can identify by its commit index. */
export function heartbeat(commit: number, to = N2, from = N1): Message {
  return message({ type: MessageType.Heartbeat, term: 2, commit, to, from });
}

/** A logger that discards everything. */
export const silentLogger: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

/**
 * A stub for the check that compares a member's log with a peer's. It describes an empty log and never reports a
 * conflict.
 */
export const emptyLog: PeerHandlers["comparison"] = {
  end: () => ({ index: 0, term: 0, fingerprint: 0, appliedIndex: 0, appliedTerm: 0, voters: [], termStarts: [] }),
  appliedIndexToReport: () => 0,
  onRecordedIndex: () => undefined,
  contradicts: () => false,
  onFirstContact: () => false,
  onLaterContact: () => undefined,
};

/** Peer handlers that record their calls. They treat every peer as known unless it is in `unknownIds`. */
export class RecordingHandlers implements PeerHandlers {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly received: Message[] = [];
  readonly unreachable: NodeId[] = [];
  readonly snapshotsSent: { readonly id: NodeId; readonly isDelivered: boolean }[] = [];
  readonly removedIds = new Set<NodeId>();
  readonly unknownIds = new Set<NodeId>();
  readonly comparison = emptyLog;
  wasRemoved = false;
  hasDataMismatch = false;
  onSnapshot: PeerHandlers["onSnapshot"] = async (_message, body) => {
    for await (const _ of body);
  };

  isSnapshotStillUseful: PeerHandlers["isSnapshotStillUseful"] = () => false;

  constructor(selfId: NodeId, clusterId = CLUSTER) {
    this.selfId = selfId;
    this.clusterId = clusterId;
  }

  checkForPause(): void {}
  onMessage(received: Message): void {
    this.received.push(received);
  }
  onUnreachable(id: NodeId): void {
    this.unreachable.push(id);
  }
  onSnapshotSent(id: NodeId, isDelivered: boolean): void {
    this.snapshotsSent.push({ id, isDelivered });
  }
  onDataMismatch(): void {
    this.hasDataMismatch = true;
  }
  onRemoved(): void {
    this.wasRemoved = true;
  }
  onRejoined(): void {}
  onPeerConnected(): void {}

  onPeerDisconnected(): void {}
  readonly gone: NodeId[] = [];
  onPeerGone(id: NodeId): void {
    this.gone.push(id);
  }
  onPeerProcess(): void {}
  isStandby(): boolean {
    return false;
  }
  history(): LogHistory {
    return { memberId: this.selfId, terms: historyFrom({ index: 7, term: 2 }), commit: 5, lastIndex: 7 };
  }
  hasLeader(): boolean {
    return false;
  }
  isKnown(id: NodeId): boolean {
    return !this.unknownIds.has(id);
  }
  isRemoved(id: NodeId): boolean {
    return this.removedIds.has(id);
  }
  members: PeerHandlers["members"] = () => Promise.resolve([]);
  version: PeerHandlers["version"] = () =>
    Promise.resolve({ etcdserver: "3.6.16", etcdcluster: "3.6.0", storage: "3.6.0" });
  downgradeEnabled: PeerHandlers["downgradeEnabled"] = () => Promise.resolve(false);
  renewLeases: PeerHandlers["renewLeases"] = (ids) => Promise.resolve(ids.map(() => "left-out"));
  renewLease: PeerHandlers["renewLease"] = () => Promise.reject(new DomainError("lease-not-found"));
  leaseTimeToLive: PeerHandlers["leaseTimeToLive"] = () => Promise.reject(new DomainError("lease-not-found"));
  promote: PeerHandlers["promote"] = () => Promise.reject(new DomainError("member-not-found"));
  hashKv: PeerHandlers["hashKv"] = () => Promise.reject(new DomainError("future-revision"));
  entryOutcome: PeerHandlers["entryOutcome"] = () => Promise.resolve("pending");
  record: PeerHandlers["record"] = () => Promise.resolve(undefined);
}

type EarlyRequest = [request: IncomingMessage, response: ServerResponse];

export interface TestMemberOptions {
  readonly peers?: readonly PeerAddress[];
  readonly clock?: Clock;
  readonly hasEarlyCommit?: boolean;
  /** Without a log ID, the member presents itself as etcd. */
  readonly logId?: string;
  /** The loopback address on which the member listens, and from which it connects. */
  readonly host?: string;
  readonly podAddresses?: PodAddresses | undefined;
  readonly metrics?: Metrics;
  readonly logs?: PeerLogs;
  readonly makeHandlers?: (id: NodeId) => RecordingHandlers;
  readonly tls?: { readonly server: TlsServerOptions; readonly client: PeerTls };
}

/** A peer port backed by a `PeerNetwork`, on real sockets. It stops at the end of the test. */
export class TestMember {
  readonly id: NodeId;
  readonly handlers: RecordingHandlers;
  readonly server: Server;
  readonly sockets = new Set<Socket>();
  /** The connections on which a peer has identified itself as a member. */
  readonly members = new Set<Socket>();
  readonly url: string;
  network: PeerNetwork;
  /** The exceptions that the request handler has thrown. */
  readonly bugs: unknown[] = [];

  private constructor(id: NodeId, server: Server, options: TestMemberOptions, earlyRequests: readonly EarlyRequest[]) {
    this.id = id;
    this.server = server;
    this.handlers = options.makeHandlers?.(id) ?? new RecordingHandlers(id);
    this.url = urlOf(server, options);
    const clock = options.clock ?? nodeClock;
    this.network = new PeerNetwork({
      handlers: this.handlers,
      selfId: id,
      clusterId: this.handlers.clusterId,
      etcdVersion: "3.6.16",
      localPeerUrls: [this.url],
      peers: options.peers ?? [],
      clock,
      logger: silentLogger,
      electionTimeoutMs: 1000,
      tls: options.tls?.client,
      localAddress: options.host,
      hasEarlyCommit: options.hasEarlyCommit,
      logId: options.logId,
      podAddresses: options.podAddresses,
      metrics: options.metrics,
      logs: options.logs,
    });
    server.on("connection", (socket: Socket) => {
      this.sockets.add(socket);
      socket.on("close", () => this.sockets.delete(socket));
    });
    const peerHandler = peerHttpHandler({
      clock,
      handlers: this.handlers,
      network: this.network,
      logger: silentLogger,
      onMemberConnection: (connection) => this.members.add(connection),
    });
    const handler = guardRequests(recordingGuard(this.bugs), peerHandler);
    server.removeAllListeners("request").on("request", handler);
    for (const [request, response] of earlyRequests) handler(request, response);
    onTestFinished(() => this.stop());
  }

  /** Starts a member. Its ID may depend on its URL, which is known once the port is bound. */
  static async start(
    id: NodeId | ((url: string) => Promise<NodeId>),
    options: TestMemberOptions = {},
    port = 0,
  ): Promise<TestMember> {
    const server = options.tls
      ? createTlsServer({ ...PEER_SERVER_OPTIONS, ...options.tls.server })
      : createServer(PEER_SERVER_OPTIONS);
    // Queue the requests that arrive before the ID is known, because etcd would not retry them.
    const earlyRequests: EarlyRequest[] = [];
    server.on("request", (...exchange: EarlyRequest) => earlyRequests.push(exchange));
    await new Promise<void>((resolve) => server.listen(port, options.host ?? "127.0.0.1", resolve));
    const resolvedId = typeof id === "bigint" ? id : await id(urlOf(server, options));
    return new TestMember(resolvedId, server, options, earlyRequests);
  }

  get port(): number {
    return Number(new URL(this.url).port);
  }

  get address(): PeerAddress {
    return { id: this.id, peerUrls: [this.url] };
  }

  /** Destroys all incoming connections and waits until they are closed. */
  async cut(): Promise<void> {
    const closed = [...this.sockets].map((socket) => new Promise((resolve) => socket.once("close", resolve)));
    for (const socket of this.sockets) socket.destroy();
    await Promise.all(closed);
  }

  async stop(): Promise<void> {
    await this.network.close();
    this.server.close();
    await this.cut();
  }
}

function urlOf(server: Server, { tls, host = "127.0.0.1" }: TestMemberOptions): string {
  return `${tls ? "https" : "http"}://${host}:${(server.address() as AddressInfo).port}`;
}

/** Starts two members that are connected to each other. */
export async function connectedPair(options: TestMemberOptions = {}): Promise<readonly [TestMember, TestMember]> {
  const first = await TestMember.start(N1, options);
  const second = await TestMember.start(N2, { ...options, peers: [first.address] });
  first.network.addPeer(second.address);
  await waitUntilConnected(first, second);
  return [first, second];
}

/** Waits until each member has both of its message streams to the other member open. */
export async function waitUntilConnected(first: TestMember, second: TestMember): Promise<void> {
  const isConnected = ({ network }: TestMember, { id }: TestMember): boolean =>
    network.activeSinceMs(id) !== undefined && network.streamsTo(id).length === 2;
  const areConnected = () => (isConnected(first, second) && isConnected(second, first)) || undefined;
  await waitUntil("the members are connected", areConnected, { everyMs: 5 });
}
