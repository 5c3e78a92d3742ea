import { NO_NODE, type ClusterId, type Index, type NodeId, type Revision, type Term } from "../../lib/base/ids.ts";
import { operationOf } from "../../state/apply/operation.ts";
import type { ConfOutcome, Outcome } from "../../state/apply/outcome.ts";
import { quotaCost } from "../../state/apply/quota.ts";
import type { StateMachine, StateMachineOptions } from "../../state/apply/state-machine.ts";
import type { Replica } from "../data-dir/replica.ts";
import { readStoreIdentity } from "../data-dir/safeguards/identity-marker.ts";
import type { Deferred } from "../../state/mvcc/deferred.ts";
import type { Fetching } from "../../state/mvcc/fetching.ts";
import type { WatchTarget } from "../../state/mvcc/watch-target.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Divergence, Log, LogClient } from "../../lib/ports/log.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { InternalRaftRequest } from "../../lib/proto/gen/raft_internal_pb.js";
import type { Logins } from "../tasks/logins.ts";
import type { NodeStats } from "../tasks/node-stats.ts";
import type { HeldReads } from "../tasks/store/store-reader.ts";
import type { WatchSink } from "../tasks/store/watch-sink.ts";
import type { WatchHandle } from "../tasks/store/watchers.ts";
import type { Caller } from "../../state/auth/caller.ts";
import type { ConfChange, ConfChangeV2 } from "../../lib/proto/raft-message.ts";
import { ApplyQueue } from "../tasks/apply-queue.ts";
import { operationName } from "../tasks/operation-durations.ts";
import { AutoCompactor } from "../tasks/store/auto-compactor.ts";
import { CorruptionCheck } from "../tasks/integrity/corruption-check.ts";
import { ApplyFailureCheck } from "../tasks/integrity/apply-failure-check.ts";
import { ApplyEffects } from "../tasks/apply-effects.ts";
import { LeaderTransfer } from "../tasks/members/leader-transfer.ts";
import { Impairment } from "../tasks/impairment.ts";
import type { Leadership } from "../../consensus/driver/leadership.ts";
import { LeaseExpiry } from "../tasks/lease-expiry.ts";
import { LeaseRequests } from "../tasks/lease-requests.ts";
import { mayCommitEarly } from "../tasks/may-commit-early.ts";
import { ConfChangeQueue } from "../tasks/members/conf-change-queue.ts";
import { PeerVersions } from "../tasks/members/peer-versions.ts";
import { MemberChanges } from "../tasks/members/member-changes.ts";
import { MemberPublisher } from "../tasks/members/member-publisher.ts";
import { MemberService } from "../tasks/members/member-service.ts";
import { logConfChange, logLeader } from "./raft-log-lines.ts";
import { logStart } from "./log-start.ts";
import type { NodeConfig, NodeDependencies } from "./node-options.ts";
import { createPeerRequestHandlers } from "../tasks/peer-request-handlers.ts";
import type { RequestContext } from "../tasks/proposals.ts";
import { encodeCommand, type Command } from "../tasks/command.ts";
import type { Recovered } from "../data-dir/recovered.ts";
import { confStateAfter } from "../../consensus/raft/change-members.ts";
import { makeRequestComponents, type RequestComponents } from "./request-components.ts";
import { SnapshotTransfer } from "../tasks/snapshots/snapshot-transfer.ts";
import { SpaceAlarm } from "../tasks/space-alarm.ts";
import { makeStateComponents, type StateComponents } from "./state-components.ts";
import { removalHandler } from "./removal-handler.ts";
import { standbyClient } from "./standby-client.ts";
import { VersionMonitor } from "../tasks/members/version-monitor.ts";

/** How long a removed member waits before it exits, so that the responses to its pending requests can be sent. */
const REMOVAL_EXIT_DELAY_MS = 100;

/** A summary of this member's Raft state. */
export interface RaftStatus {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
}

/** A running member. It creates and connects the components, and is the only path from an RPC to the replicated state. */
export class Node {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly config: NodeConfig;
  /** The clock for work that is done on behalf of clients. */
  readonly clock: Clock;
  readonly logger: Logger;
  /** The state together with its store. */
  readonly replica: Replica;
  readonly state: StateComponents;
  readonly impairment: Impairment;
  readonly leases: LeaseRequests;
  readonly leaseExpiry: LeaseExpiry;
  readonly members: MemberService;
  readonly corruptionCheck: CorruptionCheck;
  readonly #dependencies: NodeDependencies;
  readonly #recovered: Recovered;
  readonly #requests: RequestComponents;
  readonly #failureCheck: ApplyFailureCheck;
  readonly #applyQueue: ApplyQueue;
  readonly #log: Log;
  readonly #spaceAlarm: SpaceAlarm;
  readonly #effects: ApplyEffects;
  readonly #versionMonitor: VersionMonitor;
  readonly #confChanges: ConfChangeQueue;
  readonly #memberChanges: MemberChanges;
  readonly #leaderTransfer: LeaderTransfer;
  readonly #autoCompactor: AutoCompactor | undefined;
  readonly #publisher: MemberPublisher;
  #isStopping = false;
  #isHalted = false;

  constructor(config: NodeConfig, dependencies: NodeDependencies, recovered: Recovered, machine: StateMachineOptions) {
    const { selfId, clusterId, replica } = recovered;
    const { clock, logger, disk, onVersion, onFatal: onFailure } = dependencies;
    this.selfId = selfId;
    this.clusterId = clusterId;
    this.config = config;
    this.clock = dependencies.clientClock ?? clock;
    this.logger = logger;
    this.replica = replica;
    this.#dependencies = dependencies;
    this.#recovered = recovered;

    // The log calls these components, so they are created before it.
    const calls = dependencies.createPeerCalls(clusterId);
    const log = (): Log => this.#log;
    this.state = makeStateComponents(config, dependencies, recovered, machine, { log, calls });
    this.impairment = new Impairment(clock, logger);
    this.#requests = makeRequestComponents({ config, dependencies, recovered, state: this.state, log });
    this.#followLeadership();
    const propose = this.propose.bind(this);
    const base = { ...this.state, ...this.#requests, selfId, replica, clock, logger, calls, propose, onFailure };
    const bornAt = async (): Promise<number> => (await readStoreIdentity(disk, replica.storeFolder))?.bornAt ?? 0;
    this.#failureCheck = new ApplyFailureCheck({ ...base, bornAt });
    this.#applyQueue = this.#makeApplyQueue();
    this.#log = this.#openLog();

    // Each of the other components takes the fields that its options name.
    const shared = { ...base, log: this.#log, impairment: this.impairment, peerVersions: new PeerVersions(base) };
    const configured = { ...config, ...shared };
    this.#spaceAlarm = new SpaceAlarm(shared);
    this.#effects = this.#makeEffects();
    this.#versionMonitor = new VersionMonitor({ ...configured, onVersion });
    const leaseOptions = {
      ...shared,
      hasFastKeepAlive: config.hasFastKeepAlive,
      hasCheckpoints: config.hasLeaseCheckpoints,
      commitIndex: () => this.#log.status.commit,
      possibleCommitIndex: () => this.#log.status.possibleCommit,
    };
    this.leases = new LeaseRequests(leaseOptions);
    this.leaseExpiry = new LeaseExpiry(leaseOptions);
    this.corruptionCheck = new CorruptionCheck(configured);
    this.#leaderTransfer = new LeaderTransfer({ ...shared, members: () => this.machine.membership.members });
    this.#confChanges = new ConfChangeQueue(shared);
    const changing = { ...configured, confChanges: this.#confChanges, leaderTransfer: this.#leaderTransfer };
    this.#memberChanges = new MemberChanges(changing);
    this.members = new MemberService({ ...changing, changes: this.#memberChanges });
    const compacting = { ...shared, archivedRevision: () => dependencies.archivedRevision?.(clusterId) };
    this.#autoCompactor = config.autoCompaction && new AutoCompactor({ ...compacting, policy: config.autoCompaction });
    this.state.compactor.start();
    this.#publisher = new MemberPublisher({
      ...configured,
      clusterId,
      clientUrls: config.advertiseClientUrls,
      attributes: () => this.machine.membership.member(selfId),
    });
  }

  /** The replicated state as applied on this member. Do not keep the object: installing a snapshot replaces it. */
  get machine(): StateMachine {
    return this.replica.machine;
  }

  get leadership(): Leadership {
    return this.#requests.leadership;
  }

  /** The users who are logged in with etcd's simple tokens. */
  get logins(): Logins {
    return this.#requests.logins;
  }

  /** This member's counters since the process started. */
  get stats(): NodeStats {
    return this.state.stats;
  }

  /** Whether a stored record may be unreadable. */
  get isDamaged(): boolean {
    return this.state.knownDamage.lastDamagedRevision > 0;
  }

  get raftStatus(): RaftStatus {
    const { leader, term, commit: commitIndex } = this.#log.status;
    return { leader: this.#isHalted ? NO_NODE : leader, term, commitIndex, appliedIndex: this.state.applied.value };
  }

  get lastEntry(): Log["lastEntry"] {
    return this.#log.lastEntry;
  }

  /** Whether this member of a standby holds entries that its primary has lost. */
  get divergence(): Pick<Divergence, "isFound"> {
    return this.#recovered.divergence;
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
    const usage = context?.consumer?.memory?.usage;
    if (usage) usage.hasProposed = true;
    return this.#requests.proposals.propose(
      (id) => encodeCommand(command, id, caller),
      context,
      operationName(command),
    );
  }

  /**
   * Checks that a write fits in the storage quota and in memory, based on this member's own sizes. Returns undefined if
   * it fits. Otherwise returns a promise. The promise resolves if catching up or a compaction frees enough space, and
   * rejects with no-space if not. It also rejects if that check fails or times out.
   */
  checkQuota(request: InternalRaftRequest): Promise<void> | undefined {
    const costBytes = quotaCost(operationOf(request));
    return this.machine.quota.fits(costBytes) ? undefined : this.#spaceAlarm.admit(costBytes);
  }

  /** Resolves once this member has applied every write committed before the call, so that a read is linearizable. */
  linearizable(context?: Pick<RequestContext, "redirection">): Promise<void> {
    return this.#requests.readBarrier.wait(context?.redirection);
  }

  /**
   * Runs a read. A short read whose data is in memory returns synchronously, and a long one runs in time slices. The
   * read is abandoned if the request is canceled.
   */
  read<T>(work: Fetching<T>, context?: RequestContext): T | Promise<T> {
    return this.state.reader.run(work, context);
  }

  /**
   * Reserves memory for a large response. Returns undefined if the memory is available immediately, and a promise
   * otherwise.
   */
  reserveMemory(context: RequestContext, bytes: number): Promise<void> | undefined {
    return this.state.reader.reserveMemory(context, bytes);
  }

  /** Starts a group of reads. The current revisions stay readable until the group is released. */
  holdReads(): HeldReads {
    return this.state.reader.hold();
  }

  /** Builds the response of an applied entry, and fetches the stored values that it needs, such as `prev_kv`. */
  resolve<T>(deferred: Deferred<T>, context?: RequestContext): T | Promise<T> {
    return this.state.reader.resolve(deferred, context);
  }

  watch(target: Omit<WatchTarget, "minRevision">, startRevision: Revision, sink: WatchSink): WatchHandle {
    return this.state.watchers.add(target, startRevision, sink);
  }

  /**
   * Transfers leadership to a voter, and resolves once that voter is the leader. Fails with `not-leader`,
   * `bad-leader-transferee` or `timeout-leader-transfer`, or with `leader-changed` if a different member was elected.
   */
  transferLeader(target: NodeId): Promise<void> {
    return this.#leaderTransfer.transferTo(target, this.#requests.requestTimeoutMs);
  }

  /** Resolves once this member's name and client URLs have been published through Raft. */
  get published(): Promise<void> {
    return this.#publisher.published;
  }

  /** Transfers leadership to another connected voter, if this member is the leader. Call it before a shutdown. */
  async transferLeadershipAway(): Promise<void> {
    await this.#leaderTransfer.transferAway().catch(() => false);
  }

  /** Whether this member has left Raft, or is about to: after a stop, a halt or its removal. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  /**
   * Takes a member that has lost its files out of Raft for good. It then acknowledges nothing, to clients or to peers,
   * and serves only its own state. A later `stop` leaves the files alone, because their paths may lead to other data.
   */
  halt(): void {
    this.#isHalted = true;
    this.state.flusher.outliveFailure();
    this.#leaveRaft().catch(this.#dependencies.onFatal);
    this.leadership.update(NO_NODE, false, this.clock.monotonicMs(), this.raftStatus.term);
    if (!this.isHaltedAlone) this.impairment.update("no-leader", 0, true);
  }

  /** Whether this member has halted as the only voter, so that its state is the last that its cluster will have. */
  get isHaltedAlone(): boolean {
    const { voters, votersOutgoing } = this.replica.confState;
    return this.#isHalted && [...voters, ...votersOutgoing].every((id) => id === this.selfId);
  }

  /** Stops the member. Resolves once everything is flushed and closed. */
  async stop(): Promise<void> {
    if (this.#isHalted) return;
    await this.#leaveRaft();
    await Promise.all([this.#recovered.removalMarker.stop(), this.#recovered.divergence.stop()]);
    this.#failureCheck.stop();
    await this.#applyQueue.pauseWhenIdle();
    await this.state.indexSaver.stop();
    await this.state.flusher.stop();
    await this.#log.close();
    await this.replica.store.close();
    await this.#recovered.lock.release();
  }

  #tick(): void {
    this.#redirectIfImpaired();
    if (this.isDamaged) this.state.indexSaver.saveIfDue();
  }

  /** Sends away the clients of the requests that are waiting, and have had no effect. */
  #redirectIfImpaired(): void {
    if (this.impairment.cause === undefined) return;
    this.#requests.proposals.redirect();
    this.#requests.readBarrier.redirect();
  }

  #followLeadership(): void {
    this.leadership.onChange((previous) => this.#onLeader(previous));
    this.leadership.pauses.onPause(({ monotonicMs }) => {
      this.logger.warn("process pause detected", { took: `${monotonicMs.toFixed(0)}ms` });
      this.#requests.logins.afterPause(monotonicMs);
    });
  }

  #makeApplyQueue(): ApplyQueue {
    const { localSnapshotter, indexSaver, authChanges } = this.state;
    return new ApplyQueue({
      ...this.state,
      replica: this.replica,
      clock: this.#dependencies.clock,
      logger: this.logger,
      proposals: this.#requests.proposals,
      onConfOutcome: (outcome, change) => this.#onConfOutcome(outcome, change),
      onApplyEvents: (applyEvents) => this.#effects.onApplyEvents(applyEvents),
      onBatchApplied: () => {
        authChanges.onApplied();
        localSnapshotter.onApplied();
        indexSaver.saveIfDue();
      },
      onTermApplied: (term) => this.leadership.onTermApplied(term),
      watchStore: (operation) => this.#log.watchStore(operation),
      onEntryFailed: (index, cause) => this.#failureCheck.confirmSkip(index, cause),
      onFailure: this.#dependencies.onFatal,
    });
  }

  #openLog(): Log {
    const { wal } = this.#recovered;
    const { stats, retentionSpace } = this.state;
    const components = {
      wal,
      retentionSpace,
      stats: stats.log,
      client: this.#makeLogClient(),
      leadership: this.leadership,
    };
    return this.#dependencies.openLog(logStart(this.config, this.#recovered), components);
  }

  /** Creates the callbacks through which the Raft log calls the state machine and its components. */
  #makeLogClient(): LogClient {
    const { replica, peers, removalMarker } = this.#recovered;
    const { proposals, readBarrier } = this.#requests;
    return {
      proposals,
      mayCommitEarly,
      ...standbyClient(this.#recovered),
      onCommitted: (batch) => {
        this.state.localSnapshotter.onCommitted(batch.entries);
        this.#applyQueue.push(batch);
      },
      onReadState: (context, index) => readBarrier.onReadState(context, index),
      onTick: () => this.#tick(),
      onImpairment: (cause, lastedMs, movesStreams) => {
        this.impairment.update(cause, lastedMs, movesStreams);
        this.#redirectIfImpaired();
      },
      snapshots: this.#makeSnapshotTransfer(),
      blockedAt: () => this.#applyQueue.blockedAt,
      requestHandlers: createPeerRequestHandlers({
        ...this.state,
        replica,
        initialMembers: peers,
        failureCheck: this.#failureCheck,
        offeredVersion: () => this.#versionMonitor.offeredMode().version,
        leases: () => this.leases,
        changes: () => this.#memberChanges,
        linearizable: () => readBarrier.wait(),
      }),
      removal: removalHandler({
        marker: removalMarker,
        replica,
        isStopping: () => this.#isStopping,
        onRemoved: (advice) => this.#onSelfRemoved(advice),
        onFatal: this.#dependencies.onFatal,
      }),
    };
  }

  #makeSnapshotTransfer(): SnapshotTransfer {
    return new SnapshotTransfer({
      state: this.state,
      replica: this.replica,
      clock: this.#dependencies.clock,
      onFailure: this.#dependencies.onFatal,
      log: () => this.#log,
      applyQueue: this.#applyQueue,
      onInstalled: () => {
        this.#requests.proposals.onSnapshotInstalled();
        this.state.authChanges.onApplied();
      },
      onUnreadable: () => void this.#leaderTransfer.transferForSnapshot().catch(() => undefined),
    });
  }

  #makeEffects(): ApplyEffects {
    const { clock, logger } = this.#dependencies;
    return new ApplyEffects({
      replica: this.replica,
      selfId: this.selfId,
      clock,
      logger,
      log: this.#log,
      compactor: this.state.compactor,
      logins: this.logins,
      spaceAlarm: this.#spaceAlarm,
      onClusterVersion: (isDowngrade) => {
        // Take a snapshot at a downgrade, because the older release must be able to read all log entries after the last
        // snapshot.
        if (isDowngrade) this.state.localSnapshotter.force();
        this.#versionMonitor.updateStorage().catch(this.#dependencies.onFatal);
      },
      onSelfRemoved: () => this.#onSelfRemoved(),
    });
  }

  #onLeader(previous: NodeId): void {
    const { leader } = this.leadership;
    this.#recovered.removalMarker.onLeader(leader);
    if (leader !== NO_NODE) this.#requests.readBarrier.onLeaderChanged();
    logLeader(this.logger, this.selfId, { leader, previous, term: this.#log.status.term });
  }

  #onConfOutcome(outcome: ConfOutcome, change: ConfChange | ConfChangeV2): void {
    const { replica } = this.#recovered;
    replica.confState = confStateAfter(replica.confState, outcome.effective);
    this.#log.applyConfChange(outcome.effective);
    this.#effects.onApplyEvents(outcome.applyEvents);
    this.#confChanges.onApplied(outcome, change, replica.confState.votersOutgoing.length > 0);
    logConfChange(this.logger, outcome, replica.confState);
  }

  #onSelfRemoved(advice?: string): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#memberChanges.onSelfRemoved();
    this.#failPendingRequests();
    this.#dependencies.clock.after(REMOVAL_EXIT_DELAY_MS, () => {
      this.#dependencies.onRemoved(advice);
    });
  }

  /** Fails every request that is waiting for the log with the fault "stopped". */
  #failPendingRequests(): void {
    this.#requests.proposals.fail("stopped");
    this.#requests.readBarrier.fail("stopped");
    this.#confChanges.fail();
    this.state.applied.fail("stopped");
  }

  #leaveRaft(): Promise<void> {
    this.#isStopping = true;
    this.leadership.confirmation.stop();
    this.#publisher.stop();
    this.#versionMonitor.stop();
    this.#spaceAlarm.stop();
    this.leaseExpiry.stop();
    this.corruptionCheck.stop();
    this.#autoCompactor?.stop();
    this.#failPendingRequests();
    return this.#log.stop();
  }
}
