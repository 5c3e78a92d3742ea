import { NO_NODE, type ClusterId, type Index, type NodeId, type Revision, type Term } from "../base/ids.ts";
import type { Caller } from "../auth/caller.ts";
import { operationOf } from "../apply/operation.ts";
import type { Outcome } from "../apply/outcome.ts";
import { quotaCost } from "../apply/quota.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { HashKvResult } from "../mvcc/hash.ts";
import type { Deferred } from "../mvcc/deferred.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import type { WatchTarget } from "../mvcc/watch-target.ts";
import type { Clock } from "../ports/clock.ts";
import type { KnownDamage } from "../ports/known-damage.ts";
import type { Divergence, Log } from "../ports/log.ts";
import type { Logger } from "../ports/logger.ts";
import type { InternalRaftRequest } from "../proto/gen/raft_internal_pb.js";
import type { AppliedIndex } from "../replica/applied-index.ts";
import type { AuthChanges } from "../replica/auth-changes.ts";
import type { Compactor } from "../replica/store/compactor.ts";
import type { Defragmenter } from "../replica/store/defragmenter.ts";
import type { Hashing } from "../replica/integrity/hashing.ts";
import type { Impairment } from "../replica/impairment.ts";
import type { Leadership } from "../consensus/leadership.ts";
import type { LeaseExpiry } from "../replica/lease-expiry.ts";
import type { LeaseRequests } from "../replica/lease-requests.ts";
import type { Logins } from "../replica/logins.ts";
import type { MemberService } from "../replica/members/member-service.ts";
import type { NodeConfig } from "./node-options.ts";
import type { NodeStats } from "../replica/node-stats.ts";
import type { RequestContext } from "../replica/proposals.ts";
import type { SpaceAlarm } from "../replica/space-alarm.ts";
import type { Command } from "../replica/command.ts";
import type { ReadBarrier } from "../consensus/read-barrier.ts";
import type { Replica } from "../data-dir/replica.ts";
import type { SnapshotReader } from "../replica/snapshots/snapshot-slots.ts";
import type { SnapshotSource, TakenSnapshot } from "../replica/snapshots/snapshot-source.ts";
import type { StoreFlusher } from "../replica/store/store-flusher.ts";
import type { HeldReads, StoreReader } from "../replica/store/store-reader.ts";
import type { WatchSink } from "../replica/store/watch-sink.ts";
import type { WatchHandle, Watchers } from "../replica/store/watchers.ts";

/** A summary of this member's Raft state. */
export interface RaftStatus {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
}

/** The components behind a `Node`. `NodeRuntime` creates and connects them. */
export interface NodeComponents {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly config: NodeConfig;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly applied: AppliedIndex;
  readonly leadership: Leadership;
  readonly impairment: Impairment;
  readonly readBarrier: ReadBarrier;
  readonly reader: StoreReader;
  readonly flusher: StoreFlusher;
  readonly watchers: Watchers;
  readonly leases: LeaseRequests;
  readonly leaseExpiry: LeaseExpiry;
  readonly logins: Logins;
  readonly authChanges: AuthChanges;
  readonly members: MemberService;
  readonly compactor: Compactor;
  readonly hashing: Hashing;
  readonly snapshots: SnapshotSource;
  readonly defragmenter: Defragmenter;
  readonly stats: NodeStats;
  readonly knownDamage: KnownDamage;
  readonly openReads: () => number;
  readonly raftStatus: () => RaftStatus;
  readonly lastEntry: () => Log["lastEntry"];
  readonly divergence: Divergence;
  readonly propose: (command: Command, caller?: Caller, context?: RequestContext) => Promise<Outcome>;
  readonly spaceAlarm: SpaceAlarm;
  readonly transferLeader: (target: NodeId) => Promise<void>;
  /** Resolves once this member's name and client URLs have been published through Raft. */
  readonly published: Promise<void>;
  readonly checkCorruption: () => Promise<void>;
  readonly transferAway: () => Promise<boolean>;
  readonly isStopping: () => boolean;
  readonly leaveRaft: () => void;
  readonly stop: () => Promise<void>;
}

/** The facade through which the API services use a member. It is the only path from an RPC to the replicated state. */
export class Node {
  readonly #components: NodeComponents;
  #isHalted = false;

  constructor(components: NodeComponents) {
    this.#components = components;
  }

  get selfId(): NodeId {
    return this.#components.selfId;
  }

  get clusterId(): ClusterId {
    return this.#components.clusterId;
  }

  get config(): NodeConfig {
    return this.#components.config;
  }

  get clock(): Clock {
    return this.#components.clock;
  }

  get logger(): Logger {
    return this.#components.logger;
  }

  /** The replicated state as applied on this member. Do not keep the object: installing a snapshot replaces it. */
  get machine(): StateMachine {
    return this.#components.replica.machine;
  }

  /** The state together with its store, for the verification of the stored data. */
  get replica(): Replica {
    return this.#components.replica;
  }

  get leadership(): Leadership {
    return this.#components.leadership;
  }

  get impairment(): Impairment {
    return this.#components.impairment;
  }

  /** Whether a stored record may be unreadable. */
  get isDamaged(): boolean {
    return this.#components.knownDamage.lastDamagedRevision > 0;
  }

  get leases(): LeaseRequests {
    return this.#components.leases;
  }

  get leaseExpiry(): LeaseExpiry {
    return this.#components.leaseExpiry;
  }

  /** The users who are logged in with etcd's simple tokens. */
  get logins(): Logins {
    return this.#components.logins;
  }

  /** Calls `listener` whenever permissions may have changed. Returns the function that stops that. */
  onAuthChange(listener: () => void): () => void {
    return this.#components.authChanges.subscribe(listener);
  }

  get members(): MemberService {
    return this.#components.members;
  }

  get raftStatus(): RaftStatus {
    const status = this.#components.raftStatus();
    return this.#isHalted ? { ...status, leader: NO_NODE } : status;
  }

  get lastEntry(): Log["lastEntry"] {
    return this.#components.lastEntry();
  }

  /** Whether this member of a standby holds entries that its primary has lost. */
  get divergence(): Pick<Divergence, "isFound"> {
    return this.#components.divergence;
  }

  /**
   * Whether this member is a learner outside a standby. As in etcd, such a learner rejects most RPCs, but serves
   * serializable reads.
   */
  get isLearner(): boolean {
    const self = this.machine.membership.member(this.selfId);
    return self !== undefined && self.isLearner && !self.isStandby;
  }

  /**
   * Proposes a command to Raft on behalf of `caller`. Resolves with the outcome of applying it, which may be a fault.
   * If the request is canceled before Raft accepts the proposal, it is dropped.
   */
  propose(command: Command, caller?: Caller, context?: RequestContext): Promise<Outcome> {
    return this.#components.propose(command, caller, context);
  }

  /**
   * Checks that a write fits in the storage quota and in memory, based on this member's own sizes. Returns undefined if
   * it fits. Otherwise returns a promise. The promise resolves if catching up or a compaction frees enough space, and
   * rejects with no-space if not. It also rejects if that check fails or times out.
   */
  checkQuota(request: InternalRaftRequest): Promise<void> | undefined {
    const costBytes = quotaCost(operationOf(request));
    return this.machine.quota.fits(costBytes) ? undefined : this.#components.spaceAlarm.admit(costBytes);
  }

  /** Resolves once this member has applied every write committed before the call, so that a read is linearizable. */
  linearizable(context?: Pick<RequestContext, "redirection">): Promise<void> {
    return this.#components.readBarrier.wait(context?.redirection);
  }

  /**
   * Runs a read. A short read whose data is in memory returns synchronously, and a long one runs in time slices. The
   * read is abandoned if the request is canceled.
   */
  read<T>(work: Fetching<T>, context?: RequestContext): T | Promise<T> {
    return this.#components.reader.run(work, context);
  }

  /**
   * Reserves memory for a large response. Returns undefined if the memory is available immediately, and a promise
   * otherwise.
   */
  reserveMemory(context: RequestContext, bytes: number): Promise<void> | undefined {
    return this.#components.reader.reserveMemory(context, bytes);
  }

  /** Starts a group of reads. The current revisions stay readable until the group is released. */
  holdReads(): HeldReads {
    return this.#components.reader.hold();
  }

  /** Builds the response of an applied entry, and fetches the stored values that it needs, such as `prev_kv`. */
  resolve<T>(deferred: Deferred<T>, context?: RequestContext): T | Promise<T> {
    return this.#components.reader.resolve(deferred, context);
  }

  watch(target: Omit<WatchTarget, "minRevision">, startRevision: Revision, sink: WatchSink): WatchHandle {
    return this.#components.watchers.add(target, startRevision, sink);
  }

  /** This member's counters since the process started. */
  get stats(): NodeStats {
    return this.#components.stats;
  }

  /** The number of reads in progress that keep a compaction from deleting rows. */
  get openReads(): number {
    return this.#components.openReads();
  }

  get watcherCounts(): { readonly all: number; readonly behind: number } {
    return { all: this.#components.watchers.watcherCount, behind: this.#components.watchers.behindCount };
  }

  /** Resolves once the compaction to `revision` has deleted its rows from the store, so that a crash cannot undo it. */
  compactionFinished(revision: Revision): Promise<void> {
    return this.#components.compactor.waitUntilFlushed(revision);
  }

  hashKv(revision: Revision, context?: RequestContext): Promise<HashKvResult> {
    return this.#components.hashing.hashKv(revision, context);
  }

  hash(context?: RequestContext): Promise<number> {
    return this.#components.hashing.hash(context);
  }

  /** Takes a snapshot of the whole state for a client. The caller must release it. */
  takeSnapshot(reader: SnapshotReader, isWanted: () => boolean): Promise<TakenSnapshot> {
    return this.#components.snapshots.takeForClient(reader, isWanted);
  }

  get hasDefragmentationFailed(): boolean {
    return this.#components.defragmenter.hasFailedRecently;
  }

  defragment(): Promise<void> {
    return this.#components.defragmenter.run();
  }

  /**
   * Transfers leadership to a voter, and resolves once that voter is the leader. Fails with `not-leader`,
   * `bad-leader-transferee` or `timeout-leader-transfer`, or with `leader-changed` if a different member was elected.
   */
  transferLeader(target: NodeId): Promise<void> {
    return this.#components.transferLeader(target);
  }

  /** Resolves once this member's name and client URLs have been published through Raft. */
  get published(): Promise<void> {
    return this.#components.published;
  }

  /**
   * Runs the initial corruption check, before the member serves clients. Rejects if a peer has different data at the
   * same revision.
   */
  checkCorruption(): Promise<void> {
    return this.#components.checkCorruption();
  }

  /** Transfers leadership to another connected voter, if this member is the leader. Call it before a shutdown. */
  async transferLeadershipAway(): Promise<void> {
    await this.#components.transferAway();
  }

  /** Whether this member has left Raft, or is about to: after a stop, a halt or its removal. */
  get isStopping(): boolean {
    return this.#components.isStopping();
  }

  /**
   * Takes a member that has lost its files out of Raft for good. It then acknowledges nothing, to clients or to peers,
   * and serves only its own state. A later `stop` leaves the files alone, because their paths may lead to other data.
   */
  halt(): void {
    const { flusher, leaveRaft, leadership, impairment, clock } = this.#components;
    this.#isHalted = true;
    flusher.outliveFailure();
    leaveRaft();
    leadership.update(NO_NODE, false, clock.monotonicMs(), this.raftStatus.term);
    if (!this.isHaltedAlone) impairment.update("no-leader", 0, true);
  }

  /** Whether this member has halted as the only voter, so that its state is the last that its cluster will have. */
  get isHaltedAlone(): boolean {
    const { voters, votersOutgoing } = this.replica.confState;
    return this.#isHalted && [...voters, ...votersOutgoing].every((id) => id === this.selfId);
  }

  /** Stops the member. Resolves once everything is flushed and closed. */
  stop(): Promise<void> {
    return this.#isHalted ? Promise.resolve() : this.#components.stop();
  }
}
