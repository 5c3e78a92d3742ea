import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { Index, NodeId } from "#/server/lib/base/ids.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { Network, PeerAddress, PeerCalls, PeerVersion, SnapshotBody } from "#/server/lib/ports/network.ts";
import { PeerCallError } from "#/server/lib/ports/peer-call-error.ts";
import type { PeerHandlers } from "#/server/lib/ports/peer-handlers.ts";
import { isKvorumOnlyMessage } from "#/server/lib/proto/kvorum-only.ts";
import { MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { makeMessage, type MessageFields } from "#/server/consensus/raft/make-message.ts";
import type { SimulatedProcess } from "./simulated-process.ts";
import type { VirtualTime } from "./virtual-time.ts";

/** A process that listens on its peer port. */
export interface Listener {
  readonly process: SimulatedProcess;
  readonly handlers: PeerHandlers;
  readonly peerUrls: readonly string[];
  readonly hasEarlyCommit?: boolean;
}

interface ConnectedListener extends Listener {
  readonly isEtcd: boolean;
  readonly peers: Set<NodeId>;
  /** How often the process has withdrawn its proposals from each peer. */
  readonly withdrawals: Map<NodeId, number>;
  /** The process of each peer from which the last message has come. */
  readonly senders: Map<NodeId, ConnectedListener>;
}

/**
 * How unreliable the network currently is. `dropped` and `late` are the numbers of messages per thousand that are
 * dropped and delayed. `latestMs` is the upper limit on a delayed message's extra delay.
 */
export interface NetworkConditions {
  dropped: number;
  late: number;
  latestMs: number;
}

const LINK_LATENCY_MS = 3;
const REPORT_INTERVAL_MS = 2000;
const HISTORY_TIMEOUT_MS = 3000;
/** TCP's first retransmission timeout. Each later one is twice as long. */
const RETRANSMISSION_MS = 200;

/** The network between all members. It delays, reorders and drops messages, and can partition members. */
export class SimulatedNetwork {
  readonly #time: VirtualTime;
  readonly #random: Random;
  readonly #listeners = new Map<NodeId, ConnectedListener>();
  readonly #urls = new Map<NodeId, readonly string[]>();
  /**
   * The time since which each directed link has been up, keyed by the URLs of its two ends. Infinity means that the
   * link is down.
   */
  readonly #links = new Map<string, number>();
  /** The time until which each directed link delays its messages. */
  readonly #heldUntilMs = new Map<string, number>();
  /** The processes whose machine has lost power. They close no connection. */
  readonly #vanished = new WeakSet<SimulatedProcess>();
  /** The applied index that each member has last reported to each other one. */
  readonly #reports = new Map<string, { readonly index: Index; readonly atMs: number }>();
  readonly conditions: NetworkConditions = { dropped: 0, late: 0, latestMs: 0 };
  /** A one-way delay that every message and call gets, as between distant members. */
  extraLatencyMs = 0;
  /** Selects messages that are lost in addition to the random ones. */
  isDropped: (message: Message) => boolean = () => false;
  /** The peer URLs at which a process that starts presents itself as etcd. */
  readonly etcdUrls = new Set<string>();
  readonly renewalCalls = { batch: 0, single: 0 };
  sent = 0;
  lost = 0;
  snapshots = 0;

  constructor(time: VirtualTime, random: Random) {
    this.#time = time;
    this.#random = random;
  }

  /** Cuts or restores the link from one member to another. Members are identified by their first peer URL. */
  setLink(from: string, to: string, isUp: boolean): void {
    const link = `${from} ${to}`;
    if (isUp && this.#links.get(link) === Infinity) this.#links.set(link, this.#time.nowMs);
    else if (!isUp) this.#links.set(link, Infinity);
  }

  /** Cuts a link in both directions too briefly to close its connections. TCP delivers everything at a later attempt. */
  interrupt(one: string, other: string, lengthMs: number): void {
    let delayMs = RETRANSMISSION_MS;
    while (delayMs < lengthMs) delayMs = 2 * delayMs + RETRANSMISSION_MS;
    for (const link of [`${one} ${other}`, `${other} ${one}`]) this.#heldUntilMs.set(link, this.#time.nowMs + delayMs);
  }

  /** Makes `from` see its connections to `to` closed, and a new one refused. A firewall can do that to a living process. */
  refuse(from: string, to: string): void {
    const [caller, callee] = [from, to].map((url) =>
      [...this.#listeners.values()].find(({ peerUrls }) => peerUrls[0] === url),
    );
    if (caller && callee) this.#reportGone(caller, callee);
  }

  /** Tells a member that a peer has refused its stream, because that peer has removed it. */
  reportRemoval(removed: NodeId, reporter: NodeId): void {
    this.#listeners.get(removed)?.handlers.onRemoved(reporter);
  }

  /** Delivers a message that no member has just sent. */
  inject(fields: MessageFields): void {
    this.#listeners.get(fields.to)?.handlers.onMessage(makeMessage(fields));
  }

  onPowerCut(process: SimulatedProcess | undefined): void {
    if (process) this.#vanished.add(process);
  }

  healAll(): void {
    for (const [link, sinceMs] of this.#links) if (sinceMs === Infinity) this.#links.set(link, this.#time.nowMs);
    Object.assign(this.conditions, { dropped: 0, late: 0, latestMs: 0 });
  }

  connect(newListener: Listener, knownPeers: readonly PeerAddress[]): Network {
    const peers = new Set<NodeId>(knownPeers.map(({ id }) => id));
    const isEtcd = this.etcdUrls.has(newListener.peerUrls[0] ?? "");
    const listener: ConnectedListener = { ...newListener, isEtcd, peers, withdrawals: new Map(), senders: new Map() };
    this.#listeners.set(listener.handlers.selfId, listener);
    this.#urls.set(listener.handlers.selfId, listener.peerUrls);
    for (const id of peers) void this.#openStreams(listener, id);
    listener.process.death.catch(() => {
      if (this.#vanished.has(listener.process)) return;
      for (const other of this.#listeners.values())
        if (!this.#isCut(listener.peerUrls, other.peerUrls)) this.#reportGone(other, listener);
    });
    return {
      send: (messages) => {
        for (const message of messages) if (peers.has(message.to)) this.#send(listener, message);
      },
      sendSnapshot: (message, body) => {
        if (!listener.process.isAlive) return;
        this.#sendSnapshot(listener, message, body).catch(() => undefined);
      },
      canSendNow: () => true,
      withdrawProposals: () => this.#withdrawProposals(listener),
      afterPause: () => undefined,
      addPeer: ({ id }) => void peers.add(id),
      updatePeer: () => undefined,
      removePeer: (id) => void peers.delete(id),
      activeSinceMs: (id) => (peers.has(id) ? this.#activeSince(listener, id) : undefined),
      reportedIndex: (id) => this.#reportedIndex(listener, id),
      isEtcd: (id) => listener.senders.get(id)?.isEtcd === true,
      acceptsAnnouncements: (id) => this.#listeners.get(id)?.hasEarlyCommit === true,
      fetchHistory: (id) =>
        this.#call(listener.process, listener.peerUrls, this.#urls.get(id) ?? [], HISTORY_TIMEOUT_MS, (handlers) =>
          Promise.resolve(handlers.history()),
        ),
      isSeenSincePause: () => true,
      close: () => {
        this.#listeners.delete(listener.handlers.selfId);
        return Promise.resolve();
      },
    };
  }

  /** Returns the peer client for a process, which does not have to be listening yet. */
  calls(process: SimulatedProcess, ownUrls: readonly string[]): PeerCalls {
    const context = {
      get isCancelled() {
        return !process.isAlive;
      },
    };
    const call = <T>(
      urls: readonly string[],
      timeoutMs: number,
      request: (handlers: PeerHandlers) => Promise<T>,
    ): Promise<T> => this.#call(process, ownUrls, urls, timeoutMs, request);
    return {
      version: (urls, timeoutMs) => call(urls, timeoutMs, (handlers) => this.#version(urls[0] ?? "", handlers)),
      members: (urls, timeoutMs) =>
        call(urls, timeoutMs, async (handlers) => ({
          clusterId: handlers.clusterId,
          members: await handlers.members(),
        })),
      downgradeEnabled: (urls, timeoutMs) => call(urls, timeoutMs, (handlers) => handlers.downgradeEnabled()),
      renewLease: (urls, id, timeoutMs) => {
        this.renewalCalls.single++;
        return call(urls, timeoutMs, (handlers) => handlers.renewLease(id, context));
      },
      renewLeases: (urls, ids, timeoutMs) => {
        this.renewalCalls.batch++;
        return call(urls, timeoutMs, (handlers) =>
          this.etcdUrls.has(urls[0] ?? "")
            ? Promise.reject(new DomainError("not-capable"))
            : handlers.renewLeases(ids, context),
        );
      },
      leaseTimeToLive: (urls, id, keys, timeoutMs) =>
        call(urls, timeoutMs, (handlers) => handlers.leaseTimeToLive(id, keys)),
      promote: (urls, id, timeoutMs) => call(urls, timeoutMs, (handlers) => handlers.promote(id, context)),
      hashKv: (urls, revision, timeoutMs) => call(urls, timeoutMs, (handlers) => handlers.hashKv(revision)),
      entryOutcome: (urls, index, timeoutMs) => call(urls, timeoutMs, (handlers) => handlers.entryOutcome(index)),
      record: (urls, revision, timeoutMs) =>
        call(urls, timeoutMs, async (handlers) => {
          const record = await handlers.record(revision);
          if (!record) throw new PeerCallError("the peer has no readable copy of the record");
          return record;
        }),
    };
  }

  #version(url: string, handlers: PeerHandlers): Promise<PeerVersion> {
    const version = { etcdserver: "3.6.16", etcdcluster: "3.6.0", storage: "3.6.0" };
    return this.etcdUrls.has(url) ? Promise.resolve(version) : handlers.version();
  }

  /** A report arrives with each heartbeat of a link, and its receiver keeps it across restarts. */
  #reportedIndex(listener: ConnectedListener, id: NodeId): Index {
    const link = `${String(listener.handlers.selfId)} ${String(id)}`;
    const isDue = this.#time.nowMs >= (this.#reports.get(link)?.atMs ?? -Infinity) + REPORT_INTERVAL_MS;
    const peer = isDue && this.#activeSince(listener, id) !== undefined ? this.#listeners.get(id) : undefined;
    if (peer)
      this.#reports.set(link, { index: peer.handlers.comparison.appliedIndexToReport(), atMs: this.#time.nowMs });
    return this.#reports.get(link)?.index ?? 0;
  }

  /** Discards the proposals that wait in the sockets of paused peers. */
  #withdrawProposals({ withdrawals, handlers }: ConnectedListener): void {
    for (const [id, peer] of this.#listeners) {
      if (!peer.process.isPaused) continue;
      withdrawals.set(id, (withdrawals.get(id) ?? 0) + 1);
      peer.process.run(() => peer.handlers.onPeerDisconnected(handlers.selfId));
    }
  }

  #reportGone(caller: Listener, callee: Listener): void {
    this.#time.after(LINK_LATENCY_MS + this.#delayMs(), () => {
      caller.process.run(() => caller.handlers.onPeerGone(callee.handlers.selfId));
    });
  }

  /** Notifies both members of their connection, if the peer is reachable. */
  async #openStreams(caller: ConnectedListener, id: NodeId): Promise<void> {
    await this.#time.sleep(this.#delayMs());
    const callee = this.#listeners.get(id);
    if (!callee || !caller.process.isAlive || this.#activeSince(caller, id) === undefined) return;
    callee.handlers.onPeerConnected(caller.handlers.selfId);
    caller.handlers.onPeerConnected(id);
  }

  async #call<T>(
    process: SimulatedProcess,
    ownUrls: readonly string[],
    urls: readonly string[],
    timeoutMs: number,
    request: (handlers: PeerHandlers) => Promise<T>,
  ): Promise<T> {
    await this.#time.sleep(this.#heldMs(ownUrls, urls) + this.#delayMs());
    const target = [...this.#listeners.values()].find(
      (candidate) => candidate.process.isAlive && candidate.peerUrls.some((url) => urls.includes(url)),
    );
    if (!target || this.#isCut(ownUrls, target.peerUrls) || this.#isCut(target.peerUrls, ownUrls)) {
      await this.#time.sleep(Math.min(timeoutMs, 1000));
      throw new PeerCallError(`${urls.join(",")}: cannot be reached`);
    }
    const timeout = Promise.withResolvers<never>();
    const timer = this.#time.after(timeoutMs, () => {
      timeout.reject(new PeerCallError(`${urls.join(",")}: no response`));
    });
    try {
      const pendingResponse = target.process.waitUntilRunning().then(() => request(target.handlers));
      const response = await Promise.race([pendingResponse, target.process.death, timeout.promise]);
      await this.#time.sleep(this.#delayMs());
      if (this.#isCut(target.peerUrls, ownUrls)) throw new PeerCallError(`${urls.join(",")}: connection lost`);
      return response;
    } finally {
      timer.cancel();
      await process.waitUntilRunning();
      if (!process.isAlive) await new Promise<never>(() => undefined);
    }
  }

  #send(from: ConnectedListener, message: Message): void {
    if (!from.process.isAlive) return;
    this.sent++;
    const to = this.#listeners.get(message.to);
    const isLost = this.#random.below(1000) < this.conditions.dropped || this.isDropped(message);
    if (!to?.process.isAlive || this.#isCut(from.peerUrls, to.peerUrls) || isLost) {
      this.lost++;
      this.#time.after(LINK_LATENCY_MS, () => {
        if (!isLost) from.process.run(() => from.handlers.onUnreachable(message.to));
      });
      return;
    }
    const withdrawals = from.withdrawals.get(message.to);
    // Messages that TCP has held arrive in their order.
    this.#time.after(this.#heldMs(from.peerUrls, to.peerUrls) || this.#delayMs(), () => {
      // Look up the target again. A member that has restarted in the meantime also receives the message, which may have
      // been delayed in the network.
      const target = this.#listeners.get(message.to);
      if (message.type === MessageType.Announce && target?.hasEarlyCommit !== true) return;
      if (target?.isEtcd && isKvorumOnlyMessage(message)) return;
      target?.process.run(() => {
        const isWithdrawn = message.type === MessageType.Prop && from.withdrawals.get(message.to) !== withdrawals;
        if (!isWithdrawn) this.#deliver(from, target, message);
      });
    });
  }

  #deliver(from: ConnectedListener, target: ConnectedListener, message: Message): void {
    // The sender can differ from `message.from`, because a message that is forwarded to the leader keeps its original
    // `from` field.
    const sender = from.handlers.selfId;
    if (target.handlers.isRemoved(sender)) {
      from.process.run(() => from.handlers.onRemoved(message.to));
      return;
    }
    // Allow replies to any sender, because the target may not have learned the membership from the log yet.
    target.peers.add(sender);
    if (target.senders.get(sender) !== from) target.handlers.onPeerProcess(sender);
    target.senders.set(sender, from);
    target.handlers.onMessage(message);
  }

  async #sendSnapshot(from: ConnectedListener, message: Message, body: SnapshotBody): Promise<void> {
    this.snapshots++;
    const isDelivered = await this.#stream(from, message, body).then(
      () => true,
      () => false,
    );
    await from.process.waitUntilRunning();
    if (!from.process.isAlive) return;
    await body.release();
    from.handlers.onSnapshotSent(message.to, isDelivered);
  }

  async #stream(from: ConnectedListener, message: Message, body: SnapshotBody): Promise<void> {
    await this.#time.sleep(this.#delayMs());
    const to = this.#listeners.get(message.to);
    if (!to?.process.isAlive) throw new Error("connection refused");
    if (to.isEtcd && isKvorumOnlyMessage(message)) throw new Error("incompatible version");
    const { process } = from;
    const checkConnection = (): void => {
      if (!process.isAlive || this.#isCut(from.peerUrls, to.peerUrls)) throw new Error("connection lost");
    };
    checkConnection();
    const chunks = body.read()[Symbol.asyncIterator]();
    const delay = (): Promise<void> => this.#time.sleep(this.#delayMs());
    async function* receiveChunks(): AsyncGenerator<Uint8Array> {
      try {
        for (;;) {
          await process.waitUntilRunning();
          const chunk = await Promise.race([chunks.next(), process.death]);
          await to?.process.waitUntilRunning();
          checkConnection();
          if (chunk.done === true) return;
          // Send small chunks, so that a crash can occur in the middle of the transfer.
          for (let offset = 0; offset < chunk.value.length; offset += 8192) {
            await delay();
            await to?.process.waitUntilRunning();
            checkConnection();
            yield chunk.value.slice(offset, offset + 8192);
          }
        }
      } finally {
        if (process.isAlive) await chunks.return?.();
      }
    }
    await Promise.race([to.handlers.onSnapshot(message, receiveChunks()), to.process.death, process.death]);
  }

  #activeSince(from: Listener, id: NodeId): number | undefined {
    const to = this.#listeners.get(id);
    if (!to?.process.isAlive) return undefined;
    const linkedMs = this.#links.get(linkKey(to.peerUrls, from.peerUrls)) ?? 0;
    if (linkedMs === Infinity) return undefined;
    return from.process.toMonotonicMs(Math.max(linkedMs, from.process.startMs, to.process.startMs) + LINK_LATENCY_MS);
  }

  #isCut(from: readonly string[], to: readonly string[]): boolean {
    return this.#links.get(linkKey(from, to)) === Infinity;
  }

  #heldMs(from: readonly string[], to: readonly string[]): number {
    if (this.#heldUntilMs.size === 0) return 0;
    return Math.max(0, (this.#heldUntilMs.get(linkKey(from, to)) ?? 0) - this.#time.nowMs);
  }

  #delayMs(): number {
    const { late, latestMs } = this.conditions;
    const extraMs = this.#random.below(1000) < late ? this.#random.below(latestMs) : 0;
    return 1 + this.#random.below(LINK_LATENCY_MS) + extraMs + this.extraLatencyMs;
  }
}

function linkKey(from: readonly string[], to: readonly string[]): string {
  return `${from[0] ?? ""} ${to[0] ?? ""}`;
}
