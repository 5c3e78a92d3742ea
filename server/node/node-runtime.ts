import { NO_NODE, type NodeId } from "../base/ids.ts";
import type { Caller } from "../auth/caller.ts";
import type { ConfOutcome } from "../apply/outcome.ts";
import type { StateMachineOptions } from "../apply/state-machine.ts";
import type { Member } from "../cluster/member.ts";
import type { Log, LogClient } from "../ports/log.ts";
import type { PeerCalls } from "../ports/network.ts";
import type { ConfChange, ConfChangeV2 } from "../proto/raft-message.ts";
import { ApplyQueue } from "../replica/apply-queue.ts";
import { operationName } from "../replica/operation-durations.ts";
import { AutoCompactor } from "../replica/store/auto-compactor.ts";
import { CorruptionCheck } from "../replica/integrity/corruption-check.ts";
import { ApplyFailureCheck } from "../replica/integrity/apply-failure-check.ts";
import { ApplyEffects } from "../replica/apply-effects.ts";
import { LeaderTransfer } from "../replica/members/leader-transfer.ts";
import { Impairment } from "../replica/impairment.ts";
import type { Leadership } from "../consensus/leadership.ts";
import { LeaseExpiry } from "../replica/lease-expiry.ts";
import { LeaseRequests, type LeaseRequestsOptions } from "../replica/lease-requests.ts";
import { mayCommitEarly } from "../replica/may-commit-early.ts";
import { ConfChangeQueue } from "../replica/members/conf-change-queue.ts";
import { PeerVersions } from "../replica/members/peer-versions.ts";
import { MemberChanges } from "../replica/members/member-changes.ts";
import { MemberPublisher } from "../replica/members/member-publisher.ts";
import { MemberService } from "../replica/members/member-service.ts";
import { Node } from "./node.ts";
import { logConfChange, logLeader } from "./raft-log-lines.ts";
import { logStart } from "./log-start.ts";
import type { NodeConfig, NodeDependencies } from "./node-options.ts";
import { DivergedHistoryError } from "../replica/integrity/diverged-history-error.ts";
import { createPeerRequestHandlers } from "../replica/peer-request-handlers.ts";
import type { RequestContext } from "../replica/proposals.ts";
import { encodeCommand, type Command } from "../replica/command.ts";
import type { Recovered } from "../data-dir/recovered.ts";
import { readStoreIdentity } from "../data-dir/safeguards/identity-marker.ts";
import { confStateAfter } from "../raft/change-members.ts";
import { makeRequestComponents, type RequestComponents } from "./request-components.ts";
import { SnapshotTransfer } from "../replica/snapshots/snapshot-transfer.ts";
import { SpaceAlarm } from "../replica/space-alarm.ts";
import { makeStateComponents, type StateComponents } from "./state-components.ts";
import { removalHandler } from "./removal-handler.ts";
import { standbyClient } from "./standby-client.ts";
import { VersionMonitor } from "../replica/members/version-monitor.ts";

/** How long a removed member waits before it exits, so that the responses to its pending requests can be sent. */
const REMOVAL_EXIT_DELAY_MS = 100;

/** A running member. It creates the components and routes the events between them, so all the wiring is here. */
export class NodeRuntime {
  readonly #config: NodeConfig;
  readonly #dependencies: NodeDependencies;
  readonly #recovered: Recovered;
  readonly #calls: PeerCalls;
  readonly #state: StateComponents;
  readonly #leadership: Leadership;
  readonly #impairment: Impairment;
  readonly #requests: RequestComponents;
  readonly #failureCheck: ApplyFailureCheck;
  readonly #applyQueue: ApplyQueue;
  readonly #log: Log;
  readonly #spaceAlarm: SpaceAlarm;
  readonly #effects: ApplyEffects;
  readonly #versionMonitor: VersionMonitor;
  readonly #leases: LeaseRequests;
  readonly #leaseExpiry: LeaseExpiry;
  readonly #confChanges: ConfChangeQueue;
  readonly #memberChanges: MemberChanges;
  readonly #corruptionCheck: CorruptionCheck;
  readonly #leaderTransfer: LeaderTransfer;
  readonly #snapshotTransfer: SnapshotTransfer;
  readonly #autoCompactor: AutoCompactor | undefined;
  readonly #publisher: MemberPublisher;
  #isStopping = false;

  constructor(config: NodeConfig, dependencies: NodeDependencies, recovered: Recovered, machine: StateMachineOptions) {
    this.#config = config;
    this.#dependencies = dependencies;
    this.#recovered = recovered;
    this.#calls = dependencies.createPeerCalls(recovered.clusterId);
    const peers = { log: () => this.#log, calls: this.#calls };
    this.#state = makeStateComponents(config, dependencies, recovered, machine, peers);
    this.#impairment = new Impairment(dependencies.clock, dependencies.logger);
    this.#requests = makeRequestComponents({
      config,
      dependencies,
      recovered,
      state: this.#state,
      log: () => this.#log,
    });
    const { leadership } = this.#requests;
    this.#leadership = leadership;
    this.#followLeadership();
    this.#failureCheck = this.#makeFailureCheck();
    this.#applyQueue = this.#makeApplyQueue();
    this.#log = this.#openLog();
    const { selfId, clusterId, replica } = recovered;
    const { clock, logger, onVersion, onFatal: onFailure } = dependencies;
    const shared = { selfId, replica, leadership, clock, calls: this.#calls, logger, propose: this.#propose };
    const catchUp = (): Promise<void> => this.#requests.readBarrier.wait();
    const { requestTimeoutMs, electionTimeoutMs } = this.#requests;
    this.#spaceAlarm = new SpaceAlarm({ ...shared, ...this.#state, requestTimeoutMs, catchUp });
    this.#effects = this.#makeEffects();
    const peerVersions = new PeerVersions(shared);
    this.#versionMonitor = new VersionMonitor({ ...config, ...shared, log: this.#log, peerVersions, onVersion });
    const leaseOptions = this.#leaseOptions();
    this.#leases = new LeaseRequests(leaseOptions);
    this.#leaseExpiry = new LeaseExpiry(leaseOptions);
    this.#corruptionCheck = new CorruptionCheck({
      ...shared,
      hashing: this.#state.hashing,
      catchUp,
      corruptCheckMs: config.corruptCheckMs,
      compactHashCheckMs: config.compactHashCheckMs,
    });
    this.#snapshotTransfer = new SnapshotTransfer({
      state: this.#state,
      replica,
      clock,
      onFailure,
      log: this.#log,
      applyQueue: this.#applyQueue,
      onInstalled: () => {
        this.#requests.proposals.onSnapshotInstalled();
        this.#state.authChanges.onApplied();
      },
      onUnreadable: () => void this.#leaderTransfer.transferForSnapshot(2 * electionTimeoutMs).catch(() => undefined),
    });
    const members = (): readonly Member[] => replica.machine.membership.members;
    this.#leaderTransfer = new LeaderTransfer({ ...shared, members, log: this.#log, electionTimeoutMs });
    const changing = { ...config, ...shared, ...this.#requests, log: this.#log, peerVersions };
    this.#confChanges = new ConfChangeQueue(changing);
    this.#memberChanges = new MemberChanges({
      ...changing,
      confChanges: this.#confChanges,
      leaderTransfer: this.#leaderTransfer,
    });
    this.#autoCompactor = config.autoCompaction && new AutoCompactor({ ...shared, policy: config.autoCompaction });
    this.#state.compactor.start();
    this.#publisher = new MemberPublisher({
      ...shared,
      clusterId,
      name: config.name,
      clientUrls: config.advertiseClientUrls,
      attributes: () => replica.machine.membership.member(selfId),
    });
  }

  /** Creates the facade through which the API services use this member. */
  node(): Node {
    const { selfId, clusterId, replica } = this.#recovered;
    const { clock, logger } = this.#dependencies;
    const { applied } = this.#state;
    const leadership = this.#leadership;
    const members = new MemberService({
      selfId,
      replica,
      leadership,
      clock,
      changes: this.#memberChanges,
      confChanges: this.#confChanges,
      electionTimeoutMs: this.#requests.electionTimeoutMs,
      catchUp: () => this.#requests.readBarrier.wait(),
      stats: this.#state.stats,
      calls: this.#calls,
      requestTimeoutMs: this.#requests.requestTimeoutMs,
    });
    return new Node({
      ...this.#state,
      selfId,
      clusterId,
      replica,
      clock: this.#dependencies.clientClock ?? clock,
      logger,
      leadership,
      members,
      config: this.#config,
      impairment: this.#impairment,
      readBarrier: this.#requests.readBarrier,
      leases: this.#leases,
      leaseExpiry: this.#leaseExpiry,
      logins: this.#requests.logins,
      raftStatus: () => {
        const { leader, term, commit } = this.#log.status;
        return { leader, term, commitIndex: commit, appliedIndex: applied.value };
      },
      lastEntry: () => this.#log.lastEntry,
      divergence: this.#recovered.divergence,
      propose: this.#propose,
      spaceAlarm: this.#spaceAlarm,
      transferLeader: (target) => this.#leaderTransfer.transferTo(target, this.#requests.requestTimeoutMs),
      published: this.#publisher.published,
      checkCorruption: () => this.#corruptionCheck.runInitialCheck(),
      transferAway: () => this.#leaderTransfer.transferAway(2 * this.#requests.electionTimeoutMs).catch(() => false),
      isStopping: () => this.#isStopping,
      leaveRaft: () => void this.#leaveRaft().catch(this.#dependencies.onFatal),
      stop: () => this.#stop(),
    });
  }

  readonly #propose = (command: Command, caller?: Caller, context?: RequestContext) =>
    this.#requests.proposals.propose((id) => encodeCommand(command, id, caller), context, operationName(command));

  #tick(): void {
    this.#redirectIfImpaired();
    if (this.#state.knownDamage.lastDamagedRevision > 0) this.#state.indexSaver.saveIfDue();
  }

  /** Sends away the clients of the requests that are waiting, and have had no effect. */
  #redirectIfImpaired(): void {
    if (this.#impairment.cause === undefined) return;
    this.#requests.proposals.redirect();
    this.#requests.readBarrier.redirect();
  }

  #followLeadership(): void {
    this.#leadership.onChange((previous) => this.#onLeader(previous));
    this.#leadership.pauses.onPause(({ monotonicMs }) => {
      this.#dependencies.logger.warn("process pause detected", { took: `${monotonicMs.toFixed(0)}ms` });
      this.#requests.logins.afterPause(monotonicMs);
    });
  }

  #leaseOptions(): LeaseRequestsOptions {
    const { requestTimeoutMs, electionTimeoutMs } = this.#requests;
    return {
      ...this.#state,
      replica: this.#recovered.replica,
      leadership: this.#leadership,
      clock: this.#dependencies.clock,
      calls: this.#calls,
      propose: this.#propose,
      catchUp: () => this.#requests.readBarrier.wait(),
      impairment: this.#impairment,
      electionTimeoutMs,
      requestTimeoutMs,
      hasFastKeepAlive: this.#config.hasFastKeepAlive,
      hasCheckpoints: this.#config.hasLeaseCheckpoints,
      commitIndex: () => this.#log.status.commit,
      possibleCommitIndex: () => this.#log.status.possibleCommit,
    };
  }

  #makeFailureCheck(): ApplyFailureCheck {
    const { selfId, replica } = this.#recovered;
    const { disk, clock, logger, onFatal: onFailure } = this.#dependencies;
    const { flusher } = this.#state;
    const bornAt = async (): Promise<number> => (await readStoreIdentity(disk, replica.storeFolder))?.bornAt ?? 0;
    return new ApplyFailureCheck({ selfId, replica, bornAt, flusher, clock, logger, onFailure, calls: this.#calls });
  }

  #makeApplyQueue(): ApplyQueue {
    const { localSnapshotter, indexSaver, authChanges } = this.#state;
    return new ApplyQueue({
      ...this.#state,
      replica: this.#recovered.replica,
      clock: this.#dependencies.clock,
      logger: this.#dependencies.logger,
      proposals: this.#requests.proposals,
      onConfOutcome: (outcome, change) => {
        this.#onConfOutcome(outcome, change);
      },
      onApplyEvents: (applyEvents) => {
        this.#effects.onApplyEvents(applyEvents);
      },
      onBatchApplied: () => {
        authChanges.onApplied();
        localSnapshotter.onApplied();
        indexSaver.saveIfDue();
      },
      onTermApplied: (term) => this.#leadership.onTermApplied(term),
      watchStore: (operation) => this.#log.watchStore(operation),
      onEntryFailed: (index, cause) => this.#failureCheck.confirmSkip(index, cause),
      onFailure: this.#dependencies.onFatal,
    });
  }

  #openLog(): Log {
    const start = logStart(this.#config, this.#recovered, this.#requests.requestTimeoutMs);
    const { wal } = this.#recovered;
    const { stats, retentionSpace } = this.#state;
    const [client, leadership] = [this.#makeLogClient(), this.#leadership];
    return this.#dependencies.openLog(start, { wal, retentionSpace, stats: stats.log, client, leadership });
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
        this.#state.localSnapshotter.onCommitted(batch.entries);
        this.#applyQueue.push(batch);
      },
      onReadState: (context, index) => {
        readBarrier.onReadState(context, index);
      },
      onTick: () => this.#tick(),
      onImpairment: (cause, lastedMs, movesStreams) => {
        this.#impairment.update(cause, lastedMs, movesStreams);
        this.#redirectIfImpaired();
      },
      offerSnapshot: (isWanted, to) => this.#snapshotTransfer.offerSnapshot(isWanted, to),
      receiveSnapshot: (metadata, body, onProgress) =>
        this.#snapshotTransfer.receiveSnapshot(metadata, body, onProgress),
      keepSnapshot: (index, store) => {
        this.#snapshotTransfer.keepSnapshot(index, store);
      },
      dropSnapshot: (store) => this.#snapshotTransfer.dropSnapshot(store),
      installSnapshot: (snapshot, onReplaced) => this.#snapshotTransfer.installSnapshot(snapshot, onReplaced),
      blockedAt: () => this.#applyQueue.blockedAt,
      requestHandlers: createPeerRequestHandlers({
        ...this.#state,
        replica,
        initialMembers: peers,
        failureCheck: this.#failureCheck,
        offeredVersion: () => this.#versionMonitor.offeredMode().version,
        leases: () => this.#leases,
        changes: () => this.#memberChanges,
        linearizable: () => readBarrier.wait(),
      }),
      ...removalHandler({
        marker: removalMarker,
        isStopping: () => this.#isStopping,
        onRemoved: (advice) => {
          this.#onSelfRemoved(advice);
        },
        onFatal: this.#dependencies.onFatal,
      }),
      onOriginMismatch: (isOutvoted) => {
        // A peer started from different initial data. This member exits if the voters that may share its data are not a
        // majority. An empty member also exits, because it loses nothing and must not bootstrap a cluster that was
        // meant to be restored.
        if (isOutvoted || replica.machine.mvcc.currentRevision === 1)
          this.#dependencies.onFatal(new DivergedHistoryError());
      },
    };
  }

  #makeEffects(): ApplyEffects {
    const { clock, logger } = this.#dependencies;
    return new ApplyEffects({
      replica: this.#recovered.replica,
      selfId: this.#recovered.selfId,
      clock,
      logger,
      log: this.#log,
      compactor: this.#state.compactor,
      logins: this.#requests.logins,
      spaceAlarm: this.#spaceAlarm,
      onClusterVersion: (isDowngrade) => {
        // Take a snapshot at a downgrade, because the older release must be able to read all log entries after the last
        // snapshot.
        if (isDowngrade) this.#state.localSnapshotter.force();
        this.#versionMonitor.updateStorage().catch(this.#dependencies.onFatal);
      },
      onSelfRemoved: () => {
        this.#onSelfRemoved();
      },
    });
  }

  #onLeader(previous: NodeId): void {
    const { leader } = this.#leadership;
    this.#recovered.removalMarker.onLeader(leader);
    if (leader !== NO_NODE) this.#requests.readBarrier.onLeaderChanged();
    logLeader(this.#dependencies.logger, this.#recovered.selfId, { leader, previous, term: this.#log.status.term });
  }

  #onConfOutcome(outcome: ConfOutcome, change: ConfChange | ConfChangeV2): void {
    const { replica } = this.#recovered;
    replica.confState = confStateAfter(replica.confState, outcome.effective);
    this.#log.applyConfChange(outcome.effective);
    this.#effects.onApplyEvents(outcome.applyEvents);
    this.#confChanges.onApplied(outcome, change, replica.confState.votersOutgoing.length > 0);
    logConfChange(this.#dependencies.logger, outcome, replica.confState);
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
    this.#state.applied.fail("stopped");
  }

  #leaveRaft(): Promise<void> {
    this.#isStopping = true;
    this.#leadership.confirmation.stop();
    this.#publisher.stop();
    this.#versionMonitor.stop();
    this.#spaceAlarm.stop();
    this.#leaseExpiry.stop();
    this.#corruptionCheck.stop();
    this.#autoCompactor?.stop();
    this.#failPendingRequests();
    return this.#log.stop();
  }

  async #stop(): Promise<void> {
    await this.#leaveRaft();
    await Promise.all([this.#recovered.removalMarker.stop(), this.#recovered.divergence.stop()]);
    this.#failureCheck.stop();
    await this.#applyQueue.pauseWhenIdle();
    await this.#state.indexSaver.stop();
    await this.#state.flusher.stop();
    await this.#log.close();
    await this.#recovered.replica.store.close();
    await this.#recovered.lock.release();
  }
}
