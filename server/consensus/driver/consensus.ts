import { NO_NODE, type Index, type NodeId } from "../../lib/base/ids.ts";
import type { Random } from "../../lib/base/prng.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type {
  Log,
  LogClient,
  LogStart,
  LogStatus,
  MemberProgress,
  ProposalResult,
  ClusterProgress,
  StoredPosition,
} from "../../lib/ports/log.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Network, PeerAddress } from "../../lib/ports/network.ts";
import type { PeerHandlers } from "../../lib/ports/peer-handlers.ts";
import type { ConfChange, ConfChangeV2, Entry } from "../../lib/proto/raft-message.ts";
import { entryOfConfChange } from "../raft/conf-change.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { Wal } from "../../storage/wal/wal.ts";
import { ElectionHold } from "./safeguards/election-hold.ts";
import type { Leadership } from "./leadership.ts";
import { AppendWindow, appendWindowBytes } from "./append-window.ts";
import { FastElection } from "./fast-election.ts";
import { FirstElection } from "./first-election.ts";
import { HeartbeatMonitor } from "./heartbeat-monitor.ts";
import { KnownMembers } from "./known-members.ts";
import { LeavingLeader } from "./leaving-leader.ts";
import type { LogStats } from "./log-stats.ts";
import { LogCompactor } from "./log-compactor.ts";
import type { LogBacklog } from "./log-backlog.ts";
import type { LogRetention, RetentionSpace } from "./log-retention.ts";
import { makeBacklog } from "./make-backlog.ts";
import { makeRaft } from "./make-raft.ts";
import { peerHandlers } from "./peer-messages.ts";
import { entriesAfter, buildInMemoryLog } from "./raft-storage.ts";
import { ReadyLoop } from "./ready-loop.ts";
import { IncompatiblePeers } from "./safeguards/incompatible-peers.ts";
import { RemovalReports } from "./safeguards/removal-reports.ts";
import { OlderCopyGuard } from "./safeguards/older-copy-guard.ts";
import { EtcdPeers } from "./safeguards/etcd-peers.ts";
import { StandbyGuard } from "./safeguards/standby-guard.ts";
import { SnapshotDispatcher } from "./snapshot-dispatcher.ts";
import { SnapshotRepair } from "./snapshot-repair.ts";
import { ImpairmentDetector } from "./impairment-detector.ts";

/** The components that a log needs in addition to its `LogStart`. */
export interface LogComponents {
  readonly wal: Wal;
  readonly retentionSpace: RetentionSpace;
  readonly stats: LogStats;
  readonly client: LogClient;
  readonly leadership: Leadership;
}

export interface ConsensusOptions extends LogStart, LogComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly connect: (handlers: PeerHandlers, peers: readonly PeerAddress[]) => Network;
  /** Called on a disk failure or a bug. The process must exit. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Implements the replicated log and leader election by connecting the Raft algorithm to the WAL, the peers and the
 * clock. Entries are treated as opaque bytes. The state machine uses this class only through the interfaces in
 * `ports/log`.
 */
export class Consensus implements Log {
  readonly #options: ConsensusOptions;
  readonly #raft: RawNode;
  readonly #log: MemoryStorage;
  readonly #appends: AppendWindow;
  readonly #members: KnownMembers;
  readonly #leadership: Leadership;
  readonly #removalReports: RemovalReports;
  readonly #electionHold: ElectionHold;
  readonly #olderCopyGuard: OlderCopyGuard;
  readonly #standbyGuard: StandbyGuard;
  readonly #etcdPeers: EtcdPeers;
  readonly #network: Network;
  readonly #leavingLeader: LeavingLeader;
  readonly #impairment: ImpairmentDetector;
  readonly #compactor: LogCompactor;
  readonly #retention: LogRetention;
  readonly #repair: SnapshotRepair;
  readonly #snapshots: SnapshotDispatcher;
  readonly #loop: ReadyLoop;
  readonly #firstElection: FirstElection;
  readonly #fastElection: FastElection;
  readonly #ticker: Timer;

  constructor(options: ConsensusOptions) {
    this.#options = options;
    this.#leadership = options.leadership;
    const { recovered, clock, logger, members, removedIds, initialPeers } = options;
    this.#log = buildInMemoryLog(recovered);
    const { backlog, retention } = makeBacklog({
      ...options,
      ...options.retentionSpace,
      log: this.#log,
      raft: () => this.#raft,
      network: () => this.#network,
      onStepped: this.#onStepped,
    });
    this.#retention = retention;
    options.stats.retainedBytes = () => options.wal.retainedBytes;
    this.#etcdPeers = new EtcdPeers({
      ...options,
      isEtcd: (id) => this.#network.isEtcd(id),
      isFollower: (id) => this.#raft.status().progress.has(id),
    });
    this.#raft = this.#makeRaft(backlog);
    this.#appends = new AppendWindow(this.#raft, appendWindowBytes(options.catchUpBytes));
    this.#members = new KnownMembers({
      current: members.map(({ id }) => id),
      removed: removedIds,
      initialPeers: initialPeers.map(({ id }) => id),
    });
    this.#leavingLeader = new LeavingLeader(this.#raft);
    this.#impairment = this.#makeImpairmentDetector();
    this.#compactor = new LogCompactor({
      ...options,
      log: this.#log,
      retention: this.#retention,
      onMarkerWritten: (durationMs) => options.stats.markerSeconds.observe(durationMs / 1000),
    });
    this.#electionHold = new ElectionHold({
      clock,
      logger,
      pastRemoval: options.pastRemoval,
      hasHadLeader: this.#hasHadLeader,
    });
    this.#removalReports = this.#makeRemovalReports();
    this.#olderCopyGuard = new OlderCopyGuard({
      ...options,
      raft: this.#raft,
      log: this.#log,
      members: this.#members,
    });
    const fetchHistory: Network["fetchHistory"] = (id) => this.#network.fetchHistory(id);
    this.#standbyGuard = new StandbyGuard({ ...options, raft: this.#raft, fetchHistory });
    this.#firstElection = this.#makeFirstElection();
    this.#fastElection = this.#makeFastElection();
    this.#repair = this.#makeRepair();
    this.#network = this.#connect();
    const parts = { raft: this.#raft, retention, network: this.#network, onStepped: this.#onStepped };
    this.#snapshots = new SnapshotDispatcher({ ...parts, client: options.client.snapshots });
    this.#loop = this.#makeLoop();
    this.#followLeadership();
    this.#ticker = clock.every(options.tickMs, this.#tick);
    this.#firstElection.fastForwardTicks();
  }

  get status(): LogStatus {
    return this.#raft.basicStatus();
  }

  get lastEntry(): Log["lastEntry"] {
    return this.#raft.lastEntryId;
  }

  wake(): void {
    this.#loop.schedule();
  }

  readIndex(context: Uint8Array): void {
    this.#raft.readIndex(context);
    // The caller has already waited for this iteration's other reads, so scheduling would add a whole iteration.
    this.#loop.runNow();
  }

  confirmLeader(context: Uint8Array): void {
    this.#raft.confirmLeader(context);
    this.#loop.runNow();
  }

  async proposeConfChange(change: ConfChange | ConfChangeV2): Promise<ProposalResult> {
    if (!this.#canPropose([entryOfConfChange(change)])) return "dropped";
    const result = this.#raft.proposeConfChange(change);
    this.#loop.schedule();
    return result;
  }

  applyConfChange(effective: ConfChange | ConfChangeV2): void {
    this.#raft.applyConfChange(effective);
    this.#loop.schedule();
  }

  transferLeader(to: NodeId): void {
    this.#raft.transferLeader(to);
    this.#loop.schedule();
  }

  withdrawProposals(): void {
    this.#network.withdrawProposals();
  }

  async clusterProgress(): Promise<ClusterProgress> {
    const { progress, configuration } = this.#raft.status();
    const { incoming, outgoing, learners, learnersNext } = configuration;
    const members = new Map<NodeId, MemberProgress>();
    for (const id of new Set([...incoming, ...outgoing, ...learners, ...learnersNext])) {
      members.set(id, {
        match: progress.get(id)?.match ?? 0,
        activeSinceMs: this.#network.activeSinceMs(id),
        isSeenSincePause: this.#network.isSeenSincePause(id),
      });
    }
    const { isLeader, isConfirmedLeader, confirmation } = this.#leadership;
    return { isLeaderConfirmed: isLeader ? isConfirmedLeader : !confirmation.isOverdue, members };
  }

  isEtcd(id: NodeId): boolean {
    return this.#network.isEtcd(id);
  }

  addMember(member: PeerAddress): void {
    this.#members.add(member.id);
    if (member.id !== this.#options.selfId) this.#network.addPeer(member);
  }

  updateMember(member: PeerAddress): void {
    if (member.id !== this.#options.selfId) this.#network.updatePeer(member);
  }

  removeMember(id: NodeId): void {
    this.#members.remove(id);
    // If this member itself is removed, it keeps its connections, because its last acknowledgements may still be in
    // flight.
    if (id !== this.#options.selfId) this.#network.removePeer(id);
  }

  syncCommitted(): Promise<void> | undefined {
    return this.#loop.syncCommitted();
  }

  watchStore<T>(operation: Promise<T>): Promise<T> {
    return this.#impairment.store.watch(operation);
  }

  compact(stored: StoredPosition): Promise<void> {
    return this.#compactor.compact(stored);
  }

  trim(stored: StoredPosition, keptBytes: number): void {
    this.#compactor.trim(stored, keptBytes);
  }

  async read(after: Index, maxBytes: number): Promise<readonly Entry[]> {
    await this.syncCommitted();
    return entriesAfter(this.#log, after, maxBytes);
  }

  async stop(): Promise<void> {
    this.#ticker.cancel();
    this.#fastElection.stop();
    this.#standbyGuard.stop();
    await Promise.all([this.#network.close(), this.#loop.stop()]);
  }

  close(): Promise<void> {
    return this.#options.wal.close();
  }

  #canPropose(entries: readonly Entry[]): boolean {
    if (!this.#loop.canPropose()) return false;
    if (!this.#leavingLeader.transferBeforeRemoval(entries)) return this.#raft.canPropose(entries);
    this.#loop.schedule();
    return false;
  }

  readonly #tick = (): void => {
    this.#leadership.pauses.check();
    this.#electionHold.tick();
    this.#olderCopyGuard.tick();
    this.#standbyGuard.tick();
    this.#impairment.tick();
    this.#retention.tick();
    this.#repair.tick();
    // A leader ticks even if it may not campaign. It needs no election, and a removed leader may still be transferring
    // leadership.
    if (this.#leadership.isLeader || this.#mayCampaign) this.#firstElection.tick();
    // A leader sends its heartbeats immediately. Otherwise, heartbeats that a long event-loop iteration has already
    // delayed would wait for the next iteration too.
    if (this.#leadership.isLeader) this.#loop.runNow();
    else this.#loop.schedule();
    this.#options.client.onTick();
  };

  /**
   * Called when a peer connects. A peer that has just started should not have to wait until the next tick for a
   * heartbeat or an election.
   */
  readonly #onPeerConnected = (id: NodeId): void => {
    if (this.#leadership.isLeader) this.#raft.sendHeartbeat(id);
    else if (this.#mayCampaign) this.#firstElection.onPeerConnected();
    this.#loop.schedule();
  };

  readonly #onStepped = (): void => this.#loop.schedule();

  readonly #isConnected = (id: NodeId): boolean => this.#network.activeSinceMs(id) !== undefined;

  readonly #hasHadLeader = (): boolean => this.#leadership.lastKnown !== undefined;

  get #mayCampaign(): boolean {
    return !this.#removalReports.blocksCampaign && !this.#electionHold.isActive && this.#olderCopyGuard.mayCampaign;
  }

  #makeRaft(backlog: LogBacklog): RawNode {
    const { cannotApply } = this.#etcdPeers;
    const isCatchingUp = (id: NodeId, next: Index): boolean => this.#retention.isCatchingUp(id, next);
    const isAcceptedBy = (id: NodeId): boolean => this.#network.acceptsAnnouncements(id);
    const earlyCommit = { isAcceptedBy, isAllowedFor: this.#options.client.mayCommitEarly };
    return makeRaft({ ...this.#options, cannotApply, isCatchingUp, earlyCommit }, this.#log, backlog);
  }

  #makeFirstElection(): FirstElection {
    const { selfId, initialPeers, isFirstStart, recovered, preVote, electionTicks, peerDialWindowMs, tickMs } =
      this.#options;
    return new FirstElection(
      { selfId, peers: initialPeers, isFirstStart, log: recovered },
      this.#raft,
      { preVote, electionTicks, peerDialWindowTicks: Math.ceil(peerDialWindowMs / tickMs) },
      this.#olderCopyGuard,
    );
  }

  #makeFastElection(): FastElection {
    const { hasFastElection, preVote } = this.#options;
    const mayCampaign = (): boolean => hasFastElection && preVote && this.#mayCampaign;
    return new FastElection({ ...this.#options, raft: this.#raft, mayCampaign, onStepped: this.#onStepped });
  }

  #makeImpairmentDetector(): ImpairmentDetector {
    const { client, logger, tickMs } = this.#options;
    return new ImpairmentDetector({
      ...this.#options,
      raft: this.#raft,
      probeLeader: () => void this.#leadership.confirmation.confirm().catch(() => undefined),
      // etcd would only log the reports. A standby's count in no quorum, and their term could depose an older copy.
      sendLossReports: (reports) =>
        this.#network.send(reports.filter(({ to }) => !this.#network.isEtcd(to) && !client.isStandby())),
      resign: (cause) => {
        if (this.#leavingLeader.resign()) logger.warn("the disk has stalled; transferring leadership", { cause });
      },
      isConnected: this.#isConnected,
      onChange: (cause, ticks, movesStreams) => client.onImpairment(cause, ticks * tickMs, movesStreams),
    });
  }

  #makeRepair(): SnapshotRepair {
    const { onFailure } = this.#options;
    return new SnapshotRepair({
      ...this.#options,
      raft: this.#raft,
      send: (message) => this.#network.send([message]),
      sendSnapshot: (message) => void this.#snapshots.send(message, { isRequested: true }).catch(onFailure),
      install: (snapshot) => this.#loop.installWithinLog(snapshot),
      resign: () => void this.#leavingLeader.resign(),
    });
  }

  #followLeadership(): void {
    const leadership = this.#leadership;
    leadership.pauses.onPause(() => {
      this.#raft.resumeAfterPause();
      this.#network.afterPause();
    });
    leadership.confirmation.onRecovered(this.#onStepped);
    leadership.onChange(() => {
      if (leadership.leader !== NO_NODE) this.#removalReports.onLeader();
    });
  }

  #makeRemovalReports(): RemovalReports {
    const { clock, logger, client, tickMs, electionTicks, refutedReporters } = this.#options;
    return new RemovalReports({
      clock,
      logger,
      raft: this.#raft,
      isConnected: this.#isConnected,
      electionTimeoutMs: tickMs * electionTicks,
      hasHadLeader: this.#hasHadLeader,
      refuted: refutedReporters,
      electionHold: this.#electionHold,
      listener: client.removal,
    });
  }

  #connect(): Network {
    const { selfId, clusterId, clock, logger, client, onFailure, members, initialPeers } = this.#options;
    const handlers = peerHandlers({
      selfId,
      clusterId,
      clock,
      client,
      onFailure,
      raft: this.#raft,
      members: this.#members,
      leadership: this.#leadership,
      removalReports: this.#removalReports,
      electionHold: this.#electionHold,
      olderCopyGuard: this.#olderCopyGuard,
      standbyGuard: this.#standbyGuard,
      etcdPeers: this.#etcdPeers,
      appends: this.#appends,
      repair: this.#repair,
      incompatiblePeers: new IncompatiblePeers({
        logger,
        listener: client.removal,
        raft: this.#raft,
        mayBeSuperseded: this.#options.isFirstStart || this.#options.pastRemoval !== undefined,
        electionHold: this.#electionHold,
      }),
      electionTimeoutMs: this.#options.tickMs * this.#options.electionTicks,
      requestTimeoutMs: this.#options.requestTimeoutMs,
      canPropose: (entries) => this.#canPropose(entries),
      onPeerConnected: this.#onPeerConnected,
      fastElection: this.#fastElection,
      impairment: this.#impairment,
      onStepped: this.#onStepped,
    });
    const peers = members.length > 0 ? members : initialPeers;
    return this.#options.connect(
      handlers,
      peers.filter(({ id }) => id !== selfId),
    );
  }

  #makeLoop(): ReadyLoop {
    const { selfId, clock, wal, client, tickMs, stats, logger, onFailure } = this.#options;
    return new ReadyLoop({
      selfId,
      clock,
      wal,
      client,
      onFailure,
      raft: this.#raft,
      log: this.#log,
      network: this.#network,
      heartbeats: new HeartbeatMonitor(tickMs, stats, logger),
      diskStallDetector: this.#impairment.wal,
      syncedAppends: stats.syncedAppends,
      holdsProposals: () => this.#impairment.holdsProposals,
      leadership: this.#leadership,
      beforeRun: () => this.#appends.release(),
      onApplied: () => this.#leavingLeader.transferIfLeaving(),
      onSendSnapshot: (message) => void this.#snapshots.send(message).catch(onFailure),
    });
  }
}
