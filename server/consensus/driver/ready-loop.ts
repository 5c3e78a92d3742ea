import { Fifo } from "../../lib/base/fifo.ts";
import { NO_NODE, type Index, type NodeId } from "../../lib/base/ids.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type { LogClient } from "../../lib/ports/log.ts";
import type { Network } from "../../lib/ports/network.ts";
import { EntryType, MessageType, type HardState, type Message, type Snapshot } from "../../lib/proto/raft-message.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import { LOCAL_APPEND_TARGET, LOCAL_APPLY_TARGET } from "../raft/local-target.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { Ready } from "../raft/ready.ts";
import type { Wal } from "../../storage/wal/wal.ts";
import { DeferredCommit } from "./deferred-commit.ts";
import type { HeartbeatMonitor } from "./heartbeat-monitor.ts";
import type { Leadership } from "./leadership.ts";
import { mergeMessages } from "./merge-messages.ts";
import type { DiskStallDetector } from "./disk-stall-detector.ts";
import type { IoLatency } from "../../lib/base/io-latency.ts";

/** The maximum number of proposal batches that are submitted in one event-loop iteration. */
const MAX_BATCHES_PER_ITERATION = 4;

export interface ReadyLoopOptions {
  readonly selfId: NodeId;
  readonly clock: Clock;
  readonly raft: RawNode;
  /** The part of the log that Raft can read back. It holds only what the WAL has synced. */
  readonly log: MemoryStorage;
  readonly wal: Wal;
  readonly network: Network;
  readonly client: Pick<LogClient, "proposals" | "onCommitted" | "onReadState" | "snapshots">;
  readonly heartbeats?: HeartbeatMonitor | undefined;
  readonly diskStallDetector?: DiskStallDetector | undefined;
  readonly syncedAppends?: IoLatency | undefined;
  /** Checks whether this member's own proposals must wait, because they would probably be lost. */
  readonly holdsProposals?: (() => boolean) | undefined;
  readonly leadership: Leadership;
  /** Called before each run, and so after each sync and each applied batch. */
  readonly beforeRun?: (() => void) | undefined;
  /** Called after entries are applied, just before Raft is notified. */
  readonly onApplied: () => void;
  /** Called when a follower is too far behind and needs a snapshot. */
  readonly onSendSnapshot: (message: Message) => void;
  /** Called on a disk failure or a bug. The process must exit. */
  readonly onFailure: (error: unknown) => void;
}

/** The delay before the loop retries proposals that could not be submitted. */
const RETRY_MS = 10;

/**
 * Processes Raft's output (`Ready`): it sends messages, appends to the WAL and passes committed entries to the state
 * machine. No other code processes that output.
 *
 * Everything that arrives in one event-loop iteration becomes one batch, with one write, one fdatasync and one message
 * per peer. Appending and applying are asynchronous and report back to Raft by messages, so the next batch fills while
 * an fsync runs.
 */
export class ReadyLoop {
  readonly #options: ReadyLoopOptions;
  readonly #deferredCommit: DeferredCommit;
  #isScheduled = false;
  #isStopped = false;
  /** The most recent append. Appends complete in order, even across the installation of a snapshot. */
  #lastAppend: Promise<void> = Promise.resolve();
  /** The last index that was delivered before it was synced, and an append that covers it. */
  #unsyncedCommit: { readonly index: Index; readonly synced: Promise<void> } | undefined;
  #installing: Promise<void> | undefined;
  /** The last `installWithinLog`. Appends must not wait for it, because it may wait for them. */
  #installingWithinLog: Promise<void> = Promise.resolve();
  #hardState: HardState;
  #retryTimer: Timer | undefined;
  /** The appends whose completion has not been reported to Raft yet. */
  readonly #appends = new Fifo<{ readonly message: Message; isWritten: boolean }>();
  /** Messages that are sent with the next Ready, or at the end of this iteration, in one write per peer. */
  #outgoing: Message[] = [];
  #lastAcknowledgement: Message | undefined;

  constructor(options: ReadyLoopOptions) {
    this.#options = options;
    this.#hardState = options.log.initialState().hardState;
    this.#deferredCommit = new DeferredCommit(options, options.log.lastIndex());
  }

  /** Runs the loop at the end of this event-loop iteration. Call it after giving Raft input or queueing a proposal. */
  schedule(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#options.clock.nextIteration(() => {
      this.#isScheduled = false;
      this.runNow();
    });
  }

  /**
   * Runs the loop immediately, for output that must not wait behind this iteration's client requests. Call it only from
   * a separate event-loop callback, such as a timer.
   */
  runNow(): void {
    if (this.#isStopped) return;
    try {
      this.#run();
    } catch (error) {
      this.#options.onFailure(error);
    }
  }

  /** See `Log.syncCommitted`. */
  syncCommitted(): Promise<void> | undefined {
    const unsynced = this.#unsyncedCommit;
    return unsynced && unsynced.index > this.#options.raft.stableIndex ? unsynced.synced : undefined;
  }

  /**
   * Replaces the state with a snapshot whose last entry is committed in this member's log. The WAL is synced first,
   * because the store must never be ahead of its entries, or of the commit of a joint change. No other snapshot may be waiting
   * for its installation. It never rejects.
   */
  async installWithinLog(snapshot: Snapshot): Promise<void> {
    const { raft, client, onFailure } = this.#options;
    this.runNow();
    if (this.#isStopped) return;
    this.#installingWithinLog = this.#syncWal()
      .then(() =>
        client.snapshots.installSnapshot(snapshot, () => raft.skipToConfiguration(snapshot.metadata.confState)),
      )
      .catch(onFailure);
    await this.#installingWithinLog;
  }

  /** Stops the loop. Resolves once everything that was passed to the WAL is written. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#retryTimer?.cancel();
    await this.#lastAppend;
    await this.#installingWithinLog;
    this.#deferredCommit.flush();
  }

  /**
   * Checks whether a proposal would enter the leader's log now, or be sent to the leader immediately. If not, the
   * proposal stays queued in `tasks/proposals`, which enforces its deadline.
   */
  canPropose(): boolean {
    const { selfId, raft, network } = this.#options;
    const { leader } = raft.basicStatus();
    // A leader that has been deposed without knowing it would lose the proposal.
    if (leader === selfId) return !this.#options.leadership.confirmation.isOverdue;
    return leader !== NO_NODE && network.canSendNow(leader);
  }

  #run(): void {
    const { raft, client, leadership, beforeRun } = this.#options;
    beforeRun?.();
    if (client.proposals.hasQueued) {
      // Report a leader change first. The report cancels leader-only proposals before they can be forwarded to the new
      // leader.
      if (raft.basicStatus().leader !== leadership.leader) this.#dispatchAll();
      this.#propose();
    }
    this.#dispatchAll();
    this.#send();
  }

  #dispatchAll(): void {
    const { raft } = this.#options;
    while (raft.hasReady()) this.#dispatch(raft.ready());
  }

  #propose(): void {
    const { raft, client, clock, holdsProposals } = this.#options;
    const { proposals } = client;
    for (let batches = 0; batches < MAX_BATCHES_PER_ITERATION && proposals.hasQueued; batches++) {
      const batch = proposals.nextBatch();
      const maySubmit = this.canPropose() && holdsProposals?.() !== true;
      const result = batch && (maySubmit ? raft.propose(batch.data, { isBoundToTerm: true }) : "dropped");
      if (result) batch.settle(result, raft.basicStatus().term);
      if (result !== "accepted") break;
    }
    // Proposals wait for a leader, for a connection to the leader, or for space in its log. No event signals these
    // conditions, so poll. Usually another event wakes the loop first.
    if (!proposals.hasQueued) return;
    this.#retryTimer ??= clock.after(RETRY_MS, () => {
      this.#retryTimer = undefined;
      this.schedule();
    });
  }

  /** Processes one Ready. Its messages are sent immediately, but acknowledgements and votes wait for the disk. */
  #dispatch(ready: Ready): void {
    const { raft, client, clock, heartbeats, leadership, onSendSnapshot } = this.#options;
    if (ready.softState) {
      const { leader, role } = ready.softState;
      heartbeats?.reset();
      leadership.update(leader, role === "leader", clock.monotonicMs(), raft.basicStatus().term);
    }
    for (const { context, index } of ready.readStates)
      if (!leadership.confirmation.onReadState(context, index)) client.onReadState(context, index);
    let committed: Message | undefined;
    for (const message of ready.messages) {
      if (message.to === LOCAL_APPEND_TARGET) this.#append(message);
      else if (message.to === LOCAL_APPLY_TARGET) committed = message;
      else if (message.type === MessageType.Snap) onSendSnapshot(message);
      else {
        heartbeats?.onSending(message, clock);
        this.#outgoing.push(message);
      }
    }
    // A leader may send before its own fsync, because it is only one vote in the quorum (Raft thesis 10.2.1).
    this.#send();
    if (committed) this.#apply(committed);
  }

  #send(): void {
    if (this.#outgoing.length === 0) return;
    const messages = mergeMessages(this.#outgoing);
    this.#outgoing = [];
    this.#options.network.send(messages);
  }

  #append(message: Message): void {
    const { snapshot } = message;
    let written: Promise<void>;
    if (snapshot) written = this.#startInstall(snapshot, message);
    else if (this.#installing) written = this.#installing.then(() => this.#write(message));
    else written = this.#write(message);
    const append = { message, isWritten: false };
    this.#appends.push(append);
    this.#lastAppend = written.then(
      () => {
        append.isWritten = true;
        this.#completeAppends();
      },
      (error: unknown) => {
        this.#options.onFailure(error);
      },
    );
  }

  /**
   * Reports finished appends to Raft in their original order. An append that waited for a snapshot can resolve after a
   * later append, if both were covered by the same fsync.
   */
  #completeAppends(): void {
    for (let first = this.#appends.peek(); first?.isWritten; first = this.#appends.peek()) {
      this.#appends.take();
      this.#onAppended(first.message);
    }
  }

  #startInstall(snapshot: Snapshot, message: Message): Promise<void> {
    const previousAppend = this.#installing ?? this.#lastAppend;
    const installing = previousAppend
      .then(() => this.#installingWithinLog)
      .then(() => this.#options.client.snapshots.installSnapshot(snapshot))
      .then(() => this.#write(message))
      .then(() => {
        if (this.#installing === installing) this.#installing = undefined;
      });
    this.#installing = installing;
    return installing;
  }

  /** Appends one batch to the WAL. If it has entries, a snapshot, or a new term or vote, resolves after the fsync. */
  #write(message: Message): Promise<void> {
    const { entries, snapshot } = message;
    const hardState = extractHardState(message);
    const changesVote =
      hardState !== undefined && (hardState.term !== this.#hardState.term || hardState.vote !== this.#hardState.vote);
    const sync = entries.length > 0 || changesVote || snapshot !== undefined;
    this.#deferredCommit.onAppend(entries);
    const isDeferred = !sync && (!hardState || this.#deferredCommit.tryDefer(this.#hardState.commit));
    if (hardState) this.#hardState = hardState;
    const written = this.#options.wal.append({ entries, hardState, snapshot: snapshot?.metadata, sync, isDeferred });
    if (sync) this.#options.syncedAppends?.watch(written);
    return this.#options.diskStallDetector?.watch(written) ?? written;
  }

  /** Completes an append: Raft can now read the entries back, and the responses that waited for the disk are sent. */
  #onAppended(message: Message): void {
    const { log } = this.#options;
    if (message.snapshot) log.applySnapshot(message.snapshot);
    log.append(message.entries);
    log.setHardState(this.#hardState);
    if (!this.#isStopped) this.#deliverResponses(message);
  }

  #apply(message: Message): void {
    const { raft, log, client } = this.#options;
    const lastIndex = message.entries.at(-1)?.index ?? 0;
    if (lastIndex > raft.stableIndex) this.#unsyncedCommit = { index: lastIndex, synced: this.#lastAppend };
    client.onCommitted({
      entries: message.entries,
      commitSynced: message.entries.some(({ type }) => type === EntryType.ConfChangeV2) ? this.#syncWal() : undefined,
      done: () => {
        if (this.#isStopped) return;
        log.pack(Math.min(lastIndex, raft.stableIndex));
        this.#options.onApplied();
        this.#deliverResponses(message);
      },
    });
  }

  /** Syncs the appends so far. They include the commit index of every entry that Raft has delivered. */
  #syncWal(): Promise<void> {
    const { wal, diskStallDetector, onFailure } = this.#options;
    const written = wal.append({ entries: [], sync: true });
    const synced = diskStallDetector?.watch(written) ?? written;
    synced.catch(onFailure);
    return synced;
  }

  #deliverResponses(storageMessage: Message): void {
    const { selfId, raft } = this.#options;
    for (const response of storageMessage.responses) {
      if (response.to === selfId) raft.step(response);
      else if (this.#isRedundant(response, storageMessage)) continue;
      else {
        if (response.type === MessageType.AppResp) this.#lastAcknowledgement = response;
        this.#outgoing.push(response);
      }
      this.schedule();
    }
  }

  /**
   * Checks whether an acknowledgement is redundant. The response to an append that only advances the commit index would
   * repeat the acknowledgement that led to that commit. If the leader does need the acknowledgement, it sends another
   * append after the next heartbeat. That append carries no new commit index, so it is acknowledged.
   */
  #isRedundant({ type, to, term, index, reject }: Message, storageMessage: Message): boolean {
    const last = this.#lastAcknowledgement;
    const isCommitOnly = storageMessage.commit > 0 && storageMessage.entries.length === 0 && !storageMessage.snapshot;
    if (!isCommitOnly || type !== MessageType.AppResp || reject || !last || last.reject) return false;
    return last.to === to && last.term === term && last.index === index;
  }
}

/** Returns the hard state in a storage message, or undefined if it is unchanged. Raft signals that with all zeros. */
function extractHardState(message: Message): HardState | undefined {
  const { term, vote, commit } = message;
  return term === 0 && vote === 0n && commit === 0 ? undefined : { term, vote, commit };
}
