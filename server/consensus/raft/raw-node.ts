import { assert } from "../../lib/base/assert.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import type { Index, NodeId, Term } from "../../lib/base/ids.ts";
import { ConfChangeType, EntryType, MessageType } from "../../lib/proto/raft-message.ts";
import type { ConfState, Entry, HardState, Message } from "../../lib/proto/raft-message.ts";
import { entryOfConfChange } from "./conf-change.ts";
import type { AnyConfChange } from "./conf-change.ts";
import { restoreMembers } from "./conf-restore.ts";
import { areConfStatesEquivalent } from "./configuration.ts";
import { sendAnnouncements } from "./early-commit.ts";
import { forgetGoneLeader } from "./election.ts";
import { isSnapshotKnownToLeader } from "./follower-log.ts";
import type { EntryId } from "./log.ts";
import { isLocalMessage, isLocalTarget, isResponseMessage } from "./local-target.ts";
import { makeMessage } from "./make-message.ts";
import type { MessageFields } from "./make-message.ts";
import { areConfChangesAllowed } from "./proposal.ts";
import type { ProposalResult } from "./proposal.ts";
import { resolveConfig } from "./raft-config.ts";
import type { RaftConfig } from "./raft-config.ts";
import { newRaftState } from "./raft-state.ts";
import type { RaftState } from "./raft-state.ts";
import { releaseHeldReads } from "./read-index.ts";
import type { Ready, SoftState } from "./ready.ts";
import { becomeFollower } from "./roles.ts";
import { progressStatus } from "./status.ts";
import type { BasicStatus, ProgressStatus, Status } from "./status.ts";
import { sendHeartbeat } from "./replication.ts";
import { step } from "./step.ts";
import { storageAppend, storageAppendResponse, storageApply, storageApplyResponse } from "./storage-messages.ts";
import { applyConfChange, skipToConfiguration, switchToConfiguration } from "./switch-configuration.ts";
import { resumeAfterPause, tick } from "./tick.ts";

/**
 * The result of `step`, which rejects local message types that come from the network, and responses from unknown peers.
 */
export type StepResult = ProposalResult | "local-message" | "unknown-peer";

/** An initial member of a new cluster. */
export interface Peer {
  readonly id: NodeId;
  readonly context: Uint8Array | undefined;
}

/**
 * One member of a Raft group, as a pure state machine. Its inputs are time (`tick`), messages (`step`) and requests
 * such as `propose`. Its output is a Ready, which lists the data to write, send and apply. It performs no I/O, and the
 * same calls with the same Random always have the same outcome.
 */
export class RawNode {
  readonly #raft: RaftState;
  readonly #isAsync: boolean;
  #softState: SoftState;
  #hardState: HardState;
  /** The messages that `advance` will step. Unused with asynchronous writes. */
  #stepsOnAdvance: Message[] = [];

  constructor(config: RaftConfig) {
    const raft = newRaftState(resolveConfig(config));
    this.#raft = raft;
    this.#isAsync = config.asyncStorageWrites;
    const { hardState, confState } = config.storage.initialState();
    const members = restoreMembers(confState, raft.tracker.newMemberOptions(raft.log.lastIndex));
    assert(
      areConfStatesEquivalent(confState, switchToConfiguration(raft, members)),
      "the stored configuration is restored",
    );
    loadHardState(raft, hardState);
    if (config.applied > 0) raft.log.appliedTo(config.applied, 0);
    becomeFollower(raft, raft.term, NO_NODE);
    this.#softState = softStateOf(raft);
    this.#hardState = hardStateOf(raft);
  }

  /** Starts a new cluster: its members are the first entries of the log. */
  bootstrap(peers: readonly Peer[]): void {
    assert(peers.length > 0, "a cluster has members");
    assert(this.#raft.config.storage.lastIndex() === 0, "only an empty storage is bootstrapped");
    // Nothing has been written yet. Start from an empty hard state, so that the first Ready includes the new one.
    this.#hardState = { term: 0, vote: NO_NODE, commit: 0 };
    becomeFollower(this.#raft, 1, NO_NODE);
    const changes = peers.map(({ id, context }) => ({ id: 0n, type: ConfChangeType.AddNode, nodeId: id, context }));
    this.#raft.log.append(changes.map((change, i) => ({ ...entryOfConfChange(change), term: 1, index: i + 1 })));
    this.#raft.log.commitTo(peers.length);
    // Apply the changes now, so that the first election need not wait. They are applied again with their entries.
    for (const change of changes) applyConfChange(this.#raft, change);
  }

  /** Advances the logical clock by one tick. */
  tick(): void {
    tick(this.#raft);
  }

  /** Delays the election timeout after a process pause. Call it before the first tick that follows the pause. */
  resumeAfterPause(): void {
    resumeAfterPause(this.#raft);
  }

  /** Starts a campaign for leadership. */
  campaign(): void {
    this.#step({ type: MessageType.Hup, to: NO_NODE });
  }

  /**
   * Proposes several entries as one message; a follower forwards them to its leader. With `isBoundToTerm`, the entries
   * get the current term or never enter any log, because only the leader of that term accepts the message.
   */
  propose(data: readonly Uint8Array[], { isBoundToTerm = false } = {}): ProposalResult {
    const entries = data.map((payload): Entry => ({ type: EntryType.Normal, term: 0, index: 0, data: payload }));
    const term = isBoundToTerm ? this.#raft.term : 0;
    return this.#step({ type: MessageType.Prop, to: NO_NODE, from: this.#raft.id, term, entries });
  }

  /** Proposes a membership change. If it is not currently allowed, an empty entry is appended instead. */
  proposeConfChange(change: AnyConfChange): ProposalResult {
    return this.#step({ type: MessageType.Prop, to: NO_NODE, entries: [entryOfConfChange(change)] });
  }

  /**
   * Applies a committed membership change. Call it for each change in log order. Once the application has installed a
   * snapshot, it must not apply the entries that the snapshot covers.
   */
  applyConfChange(change: AnyConfChange): ConfState {
    return applyConfChange(this.#raft, change);
  }

  /**
   * Reports that the application has installed a snapshot of committed entries that it has not reported as applied. The
   * member must have been a follower since their commit. The log stays, and delivers those entries as usual.
   */
  skipToConfiguration(confState: ConfState): void {
    skipToConfiguration(this.#raft, confState);
  }

  /** Handles a message from another member or from a local target. */
  step(message: Message): StepResult {
    const isFromLocalTarget = isLocalTarget(message.from);
    if (isLocalMessage(message.type) && !isFromLocalTarget) return "local-message";
    const isKnown = isFromLocalTarget || this.#raft.tracker.get(message.from) !== undefined;
    if (isResponseMessage(message.type) && !isKnown) return "unknown-peer";
    return step(this.#raft, message);
  }

  /**
   * Checks whether the entries contain no membership change that the leader would currently discard. If a membership
   * change is proposed while another is in progress, the leader appends an empty entry instead, and the proposer is
   * never notified. Always returns true on other members.
   */
  canPropose(entries: readonly Entry[]): boolean {
    return this.#raft.role !== "leader" || areConfChangesAllowed(this.#raft, entries);
  }

  /**
   * Checks whether a snapshot message of this or an earlier term would be accepted now, if its data had already
   * arrived.
   */
  canAcceptSnapshot(message: Message): boolean {
    const { log, term } = this.#raft;
    const isNewer = message.snapshot !== undefined && message.snapshot.metadata.index > log.committed;
    return isNewer && (message.term >= term || isSnapshotKnownToLeader(this.#raft, message));
  }

  /** Requests the index that must be applied before a linearizable read. The result arrives as a ReadState. */
  readIndex(context: Uint8Array): void {
    const entry: Entry = { type: EntryType.Normal, term: 0, index: 0, data: context };
    this.#step({ type: MessageType.ReadIndex, to: NO_NODE, entries: [entry] });
  }

  /**
   * Like `readIndex`, but a leader responds as soon as a quorum has confirmed it. The index may lack an early commit, so
   * it must not serve a read. The message's `reject` marks the request, and the message stays on this member.
   */
  confirmLeader(context: Uint8Array): void {
    const entry: Entry = { type: EntryType.Normal, term: 0, index: 0, data: context };
    this.#step({ type: MessageType.ReadIndex, to: NO_NODE, entries: [entry], reject: this.#raft.role === "leader" });
  }

  /** Starts a leadership transfer to the given member. */
  transferLeader(id: NodeId): void {
    this.#step({ type: MessageType.TransferLeader, to: NO_NODE, from: id });
  }

  /** Clears a follower's current leader, so that it can grant votes immediately. */
  forgetLeader(): void {
    this.#step({ type: MessageType.ForgetLeader, to: NO_NODE });
  }

  /** Clears a follower's current leader, because its process seems to be gone. See `election.ts`. */
  forgetGoneLeader(): void {
    forgetGoneLeader(this.#raft);
  }

  /** Whether `forgetGoneLeader` is in effect. It ends with a leader, a new term or an election timeout. */
  get isLeaderGone(): boolean {
    return this.#raft.goneLeader !== NO_NODE;
  }

  /** Sends a heartbeat to one member ahead of schedule. Does nothing unless this member is the leader. */
  sendHeartbeat(to: NodeId): void {
    if (this.#raft.role === "leader") sendHeartbeat(this.#raft, to);
  }

  /** Reports that messages to the given member could not be delivered. */
  reportUnreachable(id: NodeId): void {
    this.#step({ type: MessageType.Unreachable, to: NO_NODE, from: id });
  }

  /**
   * Discards the acknowledgments of a member whose log was rolled back. Raft does not allow for this case, so the
   * caller must prevent that member from electing a leader that lacks the lost entries.
   */
  resetMemberProgress(id: NodeId): void {
    this.#raft.tracker.get(id)?.resetToUnknown();
    // A queued heartbeat could carry a commit index beyond the end of that member's log.
    this.#raft.messages = this.#raft.messages.filter(({ to, type }) => to !== id || type !== MessageType.Heartbeat);
  }

  /** Reports the result of a snapshot transfer. Call it for every snapshot that was sent. */
  reportSnapshot(id: NodeId, isDelivered: boolean): void {
    this.#step({ type: MessageType.SnapStatus, to: NO_NODE, from: id, reject: !isDelivered });
  }

  /** Checks whether `ready` would return any work. */
  hasReady(): boolean {
    const raft = this.#raft;
    return (
      raft.messages.length > 0 ||
      raft.messagesAfterAppend.length > 0 ||
      raft.readStates.length > 0 ||
      raft.isAnnouncementDue ||
      raft.log.hasNextUnstableEntries ||
      raft.log.hasNextCommittedEntries(!this.#isAsync) ||
      raft.log.nextUnstableSnapshot() !== undefined ||
      !isSameSoftState(raft, this.#softState) ||
      !isSameHardState(raft, this.#hardState)
    );
  }

  /** Returns the pending work. The caller must complete all of it, and process Readys in order. */
  ready(): Ready {
    const raft = this.#raft;
    assert(this.#stepsOnAdvance.length === 0, "a Ready is advanced before the next one is taken");
    sendAnnouncements(raft);
    releaseHeldReads(raft);
    const hardState = isSameHardState(raft, this.#hardState) ? undefined : hardStateOf(raft);
    const entries = raft.log.nextUnstableEntries();
    const mustSync = entries.length > 0 || raft.vote !== this.#hardState.vote || raft.term !== this.#hardState.term;
    const softState = isSameSoftState(raft, this.#softState) ? undefined : softStateOf(raft);
    const committedEntries = raft.log.nextCommittedEntries(!this.#isAsync);
    const snapshot = raft.log.nextUnstableSnapshot();
    const { readStates } = raft;
    const messages = this.#takeMessages({ hardState, entries, committedEntries, snapshot });

    if (softState !== undefined) this.#softState = softState;
    if (hardState !== undefined) this.#hardState = hardState;
    raft.readStates = [];
    raft.log.acceptUnstable();
    if (committedEntries.length > 0) raft.log.acceptApplying(committedEntries, !this.#isAsync);
    return { softState, hardState, readStates, entries, snapshot, committedEntries, messages, mustSync };
  }

  /** Reports that the last Ready has been processed. With asynchronous writes, response messages do this instead. */
  advance(): void {
    assert(!this.#isAsync, "asynchronous writes are acknowledged by messages");
    const steps = this.#stepsOnAdvance;
    this.#stepsOnAdvance = [];
    for (const message of steps) step(this.#raft, message);
  }

  /** Returns the status without the configuration and progress. */
  basicStatus(): BasicStatus {
    const { id, term, vote, leader, role, log, leadTransferee } = this.#raft;
    const { committed: commit, possibleCommit, applied } = log;
    return { id, term, vote, leader, role, commit, possibleCommit, applied, leadTransferee };
  }

  get commit(): Index {
    return this.#raft.log.committed;
  }

  /** Whether a snapshot has replaced the log, and is not written yet. */
  get isInstallingSnapshot(): boolean {
    return this.#raft.log.hasUnstableSnapshot;
  }

  get lastEntryId(): EntryId {
    return this.#raft.log.lastEntryId;
  }

  /** Returns the term of an entry, synced or not. Undefined if the log does not have it. */
  termAt(index: Index): Term | undefined {
    return this.#raft.log.term(index);
  }

  /** Returns an entry up to the last index, synced or not. Undefined if it is compacted. */
  entryAt(index: Index): Entry | undefined {
    return this.#raft.log.slice(index, index + 1, Infinity)?.[0];
  }

  get applied(): Index {
    return this.#raft.log.applied;
  }

  /** The highest commit index that this member has heard of. It can be beyond this member's log. */
  get knownCommit(): Index {
    return Math.max(this.#raft.log.committed, this.#raft.leaderCommit);
  }

  /** The index up to which storage holds the log. It can be below the applied index. */
  get stableIndex(): Index {
    return this.#raft.log.stableIndex;
  }

  /** Whether this member is the leader of a joint configuration whose incoming voters exclude it. */
  get isLeaderLeaving(): boolean {
    const { id, role, tracker } = this.#raft;
    const { incoming, outgoing } = tracker.configuration;
    return role === "leader" && outgoing.size > 0 && !incoming.has(id);
  }

  /** Returns the status with the configuration and, on the leader, each member's progress. */
  status(): Status {
    const { tracker, role } = this.#raft;
    const progress = new Map<NodeId, ProgressStatus>();
    if (role === "leader")
      for (const [id, memberProgress] of tracker.members.progress) progress.set(id, progressStatus(memberProgress));
    return { ...this.basicStatus(), configuration: tracker.configuration, progress };
  }

  #takeMessages(work: Pick<Ready, "hardState" | "entries" | "committedEntries" | "snapshot">): readonly Message[] {
    const raft = this.#raft;
    const { messages, messagesAfterAppend } = raft;
    if (this.#isAsync) {
      const append = storageAppend(raft, work);
      const apply = storageApply(raft, work.committedEntries);
      if (append !== undefined) messages.push(append);
      if (apply !== undefined) messages.push(apply);
    } else {
      // The caller writes before it sends, so votes and acknowledgments can go out with the other messages. Those
      // addressed to this member wait for `advance`.
      for (const message of messagesAfterAppend)
        (message.to === raft.id ? this.#stepsOnAdvance : messages).push(message);
      const appended = storageAppendResponse(raft, work);
      const applied = storageApplyResponse(raft, work.committedEntries);
      if (appended !== undefined) this.#stepsOnAdvance.push(appended);
      if (applied !== undefined) this.#stepsOnAdvance.push(applied);
    }
    raft.messages = [];
    raft.messagesAfterAppend = [];
    return messages;
  }

  #step(fields: MessageFields): ProposalResult {
    return step(this.#raft, makeMessage(fields));
  }
}

function loadHardState(raft: RaftState, { term, vote, commit }: HardState): void {
  if (term === 0 && vote === NO_NODE && commit === 0) return;
  assert(commit >= raft.log.committed && commit <= raft.log.lastIndex, "the stored commit index lies in the log");
  raft.log.commitTo(commit);
  raft.term = term;
  raft.vote = vote;
}

function softStateOf({ leader, role }: RaftState): SoftState {
  return { leader, role };
}

function hardStateOf({ term, vote, log }: RaftState): HardState {
  return { term, vote, commit: log.committed };
}

function isSameSoftState(raft: RaftState, state: SoftState): boolean {
  return raft.leader === state.leader && raft.role === state.role;
}

function isSameHardState(raft: RaftState, state: HardState): boolean {
  return raft.term === state.term && raft.vote === state.vote && raft.log.committed === state.commit;
}
