import { assert } from "#/server/lib/base/assert.ts";
import type { Index, NodeId, Term } from "#/server/lib/base/ids.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import type { ConfState, Entry, HardState, Message, Snapshot } from "#/server/lib/proto/raft-message.ts";
import { confChangeOfEntry, leaveJointEntry } from "#/server/consensus/raft/conf-change.ts";
import { isLocalTarget } from "#/server/consensus/raft/local-target.ts";
import type { RaftConfig } from "#/server/consensus/raft/raft-config.ts";
import { RawNode } from "#/server/consensus/raft/raw-node.ts";
import type { Ready } from "#/server/consensus/raft/ready.ts";
import type { CommitChecker } from "./commit-checker.ts";
import { GoneLeaderChecker } from "./gone-leader-checker.ts";
import type { ProposalChecker } from "./proposal-checker.ts";
import type { RaftChecker, VisibleLog } from "./raft-checker.ts";
import { SimulatedStorage } from "./simulated-storage.ts";

/** The Raft options that all members share. */
export type MemberOptions = Omit<RaftConfig, "id" | "storage" | "applied" | "random">;

/** The interface between a member and the rest of the simulation. */
export interface MemberWorld {
  readonly checker: RaftChecker;
  readonly commitChecker: CommitChecker;
  readonly proposalChecker: ProposalChecker;
  readonly random: Random;
  /** Called when a member applies an entry that its own disk lacks. */
  readonly onUnsyncedApply: () => void;
  readonly send: (message: Message) => void;
  readonly onReadState: (context: Uint8Array, index: Index) => void;
}

/** A Raft member with its disk, its application and its pending work. A crash loses everything except the disk. */
export class SimulatedMember {
  readonly id: NodeId;
  readonly #options: MemberOptions;
  readonly #world: MemberWorld;
  readonly #storage = new SimulatedStorage();
  #node: RawNode | undefined;
  #goneLeaderChecker: GoneLeaderChecker | undefined;
  #appendQueue: Message[] = [];
  #applyQueue: Message[] = [];
  /** Responses from the disk and the application to this member. They are delayed, but never lost or reordered. */
  #inbox: Message[] = [];
  #stateHash = 0;
  #applied: Index = 0;
  #confState: ConfState;
  /** Whether Raft is ahead of the application, which takes no snapshot in the middle of a membership change. */
  #isChanging = false;
  #appliedTerm: Term = 0;
  #checkedCommitIndex: Index = 0;
  /** The terms of the log entries, as reported by each Ready. */
  #log: { base: Index; terms: Term[] } = { base: 0, terms: [0] };

  constructor(id: NodeId, options: MemberOptions, world: MemberWorld, initialSnapshot: Snapshot | undefined) {
    this.id = id;
    this.#options = options;
    this.#world = world;
    if (initialSnapshot !== undefined) this.#storage.applySnapshot(initialSnapshot);
    this.#confState = this.#storage.initialState().confState;
    world.commitChecker.addDisk(id, this.#storage);
    this.restart();
  }

  get isRunning(): boolean {
    return this.#node !== undefined;
  }

  /** The Raft node. It exists only while the member is running. */
  get node(): RawNode {
    assert(this.#node !== undefined, "the member must be running");
    return this.#node;
  }

  get applied(): Index {
    return this.#applied;
  }

  get confState(): ConfState {
    return this.#confState;
  }

  /** Discards everything except the disk. Some entries of a write in progress may have reached the disk. */
  crash(): void {
    const tornWrite = this.#appendQueue[0];
    if (tornWrite !== undefined && this.#world.random.below(2) === 0 && tornWrite.snapshot === undefined) {
      this.#storage.append(tornWrite.entries.slice(0, this.#world.random.below(tornWrite.entries.length + 1)));
    }
    this.#node = undefined;
    this.#appendQueue = [];
    this.#applyQueue = [];
    this.#inbox = [];
  }

  restart(): void {
    const { metadata, data } = this.#storage.durable;
    this.#applied = metadata.index;
    this.#appliedTerm = metadata.term;
    this.#confState = metadata.confState;
    this.#stateHash = data === undefined ? 0 : decodeState(data);
    this.#checkedCommitIndex = metadata.index;
    const base = this.#storage.firstIndex() - 1;
    const terms = Array.from({ length: this.#storage.lastIndex() - base + 1 }, (_, i) => this.#storage.term(base + i)!);
    this.#log = { base, terms };
    this.#storage.latest = () => (this.#world.random.below(4) === 0 || this.#isChanging ? undefined : this.#snapshot());
    this.#node = new RawNode({
      ...this.#options,
      id: this.id,
      storage: this.#storage,
      applied: metadata.index,
      random: this.#world.random,
    });
    const { checkQuorum, electionTicks } = this.#options;
    this.#goneLeaderChecker = checkQuorum ? new GoneLeaderChecker(electionTicks) : undefined;
    this.check();
  }

  tick(): void {
    this.#goneLeaderChecker?.onTick();
    this.node.tick();
  }

  /** Handles a message from a peer. */
  receive(message: Message): void {
    const termBefore = this.node.basicStatus().term;
    this.node.step(message);
    this.#goneLeaderChecker?.onMessage(message, termBefore, this.node.basicStatus().term);
    this.check();
  }

  /** Forgets the leader if it is this peer, as a server does when the peer refuses connections. Returns true if so. */
  onPeerGone(peer: NodeId): boolean {
    if (peer === this.id || this.node.basicStatus().leader !== peer) return false;
    this.node.forgetGoneLeader();
    this.#goneLeaderChecker?.onForgotten();
    return true;
  }

  /** Processes a Ready, if there is one. `shouldCrash` is called at each point where the process can crash. */
  processReady(shouldCrash: () => boolean): void {
    if (!this.node.hasReady()) return;
    const ready = this.node.ready();
    this.#trackLog(ready);
    for (const { context, index } of ready.readStates) this.#world.onReadState(context, index);
    if (this.#options.asyncStorageWrites) {
      for (const message of ready.messages) this.#route(message);
      return;
    }
    if (shouldCrash()) return this.crash();
    this.#write(ready.hardState, ready.entries, ready.snapshot);
    if (shouldCrash()) return this.crash();
    for (const message of ready.messages) this.#send(message);
    this.#apply(ready.committedEntries);
    if (shouldCrash()) return this.crash();
    this.node.advance();
  }

  /** Performs one queued disk write. */
  processAppend(): void {
    const message = this.#appendQueue.shift();
    if (message === undefined) return;
    const { term, vote, commit } = message;
    const hardState = term === 0 && vote === 0n && commit === 0 ? undefined : { term, vote, commit };
    this.#write(hardState, message.entries, message.snapshot);
    this.#respond(message);
  }

  /** Applies one queued batch of committed entries. */
  processApply(): void {
    const message = this.#applyQueue.shift();
    if (message === undefined) return;
    this.#apply(message.entries);
    this.#respond(message);
  }

  /** Delivers one response from the disk or the application to the node. */
  processInbox(): void {
    const message = this.#inbox.shift();
    if (message !== undefined) this.node.step(message);
  }

  /** Whether the member has work that needs no message from another member. */
  get isBusy(): boolean {
    const queued = this.#appendQueue.length + this.#applyQueue.length + this.#inbox.length;
    return this.isRunning && (queued > 0 || this.node.hasReady());
  }

  /**
   * Makes the application's state durable, and compacts the log up to the applied index, except for the last `keep`
   * applied entries. Does nothing while the applied state is ahead of the disk's log.
   */
  compact(keep: number): void {
    if (this.#applied > this.node.stableIndex) return;
    assert(this.#isOnDisk(this.#applied, this.#appliedTerm), "stable index: the disk lacks a stable entry");
    this.#storage.checkpoint(this.#snapshot());
    this.#storage.compact(Math.max(0, this.#storage.durable.metadata.index - keep));
  }

  /** Checks election safety, and that a new commit is durable. Call it after every input to the node. */
  check(): void {
    if (!this.isRunning) return;
    const status = this.node.basicStatus();
    if (status.role === "leader") {
      this.#world.checker.checkElectionSafety(this.id, status.term);
      const { term, vote } = this.#storage.initialState().hardState;
      assert(term === status.term && vote === this.id, `election safety: ${this.id} leads before its vote is synced`);
    }
    this.#world.commitChecker.check(status, this.#confState);
  }

  #isOnDisk(index: Index, term: Term): boolean {
    return this.#storage.term(index) === term;
  }

  #visibleLog(): VisibleLog {
    const { base, terms } = this.#log;
    return { firstIndex: base, lastIndex: base + terms.length - 1, term: (index) => terms[index - base] };
  }

  #trackLog({ entries, snapshot }: Ready): void {
    if (snapshot !== undefined) this.#log = { base: snapshot.metadata.index, terms: [snapshot.metadata.term] };
    for (const entry of entries) {
      const offset = entry.index - this.#log.base;
      this.#world.checker.checkLogMatching(entry, this.#log.terms[offset - 1]!);
      this.#world.proposalChecker.checkEntry(entry);
      this.#log.terms.length = offset;
      this.#log.terms.push(entry.term);
    }
    this.#checkCommitted();
  }

  /**
   * Checks leader completeness and commit safety. It must be called right after a Ready, when the tracked log matches
   * the node's log.
   */
  #checkCommitted(): void {
    const { role, term, commit } = this.node.basicStatus();
    const log = this.#visibleLog();
    if (role === "leader") this.#world.checker.checkLeaderCompleteness(this.id, term, log);
    for (; this.#checkedCommitIndex < commit; this.#checkedCommitIndex++) {
      const entryTerm = log.term(this.#checkedCommitIndex + 1);
      if (entryTerm !== undefined) this.#world.checker.checkCommitSafety(this.#checkedCommitIndex + 1, entryTerm, term);
    }
  }

  #send(message: Message): void {
    this.#world.proposalChecker.checkMessage(this.id, message);
    const hasJointChange = message.entries.some(({ type }) => type === EntryType.ConfChangeV2);
    const isEtcd = this.#options.cannotApply?.(message.to, leaveJointEntry);
    assert(
      !(message.type === MessageType.App && hasJointChange && isEtcd),
      `joint changes: ${message.to} is sent one that it cannot apply`,
    );
    assert(
      !(message.snapshot?.metadata.confState.votersOutgoing.length && isEtcd),
      `joint changes: ${message.to} is sent a configuration that it cannot leave`,
    );
    this.#world.send(message);
  }

  #route(message: Message): void {
    if (!isLocalTarget(message.to)) this.#send(message);
    else (message.type === MessageType.StorageAppend ? this.#appendQueue : this.#applyQueue).push(message);
  }

  #respond({ responses }: Message): void {
    for (const response of responses) {
      if (response.to === this.id) this.#inbox.push(response);
      else this.#send(response);
    }
  }

  #write(hardState: HardState | undefined, entries: readonly Entry[], snapshot: Snapshot | undefined): void {
    if (hardState !== undefined) this.#storage.setHardState(hardState);
    if (snapshot !== undefined && this.#storage.applySnapshot(snapshot)) this.#restore(snapshot);
    this.#storage.append(entries);
  }

  #restore({ metadata, data }: Snapshot): void {
    const { index, term, confState } = metadata;
    if (index <= this.#applied) return;
    this.#applied = index;
    this.#appliedTerm = term;
    this.#confState = confState;
    this.#stateHash = decodeState(data!);
    this.#world.checker.checkStateMachineSafety(index, this.#stateHash);
  }

  #apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index <= this.#applied) continue; // already covered by a snapshot
      assert(entry.index === this.#applied + 1, "entries are applied without gaps");
      const change = confChangeOfEntry(entry);
      if (!this.#isOnDisk(entry.index, entry.term)) {
        assert(change === undefined, `membership changes: ${entry.index} is applied before the sync`);
        this.#world.onUnsyncedApply();
      }
      if (change !== undefined) {
        this.#isChanging = true;
        this.#confState = this.node.applyConfChange(change);
        this.#isChanging = false;
        this.check();
      }
      this.#applied = entry.index;
      this.#appliedTerm = entry.term;
      for (const byte of [entry.term, entry.type, ...(entry.data ?? [])]) {
        this.#stateHash = Math.imul(this.#stateHash ^ byte, 16777619) >>> 0;
      }
      this.#world.checker.checkStateMachineSafety(entry.index, this.#stateHash);
    }
  }

  #snapshot(): Snapshot {
    const metadata = { index: this.#applied, term: this.#appliedTerm, confState: this.#confState };
    return { data: encodeState(this.#stateHash), metadata };
  }
}

function encodeState(state: number): Uint8Array {
  return new Uint8Array(new Uint32Array([state]).buffer);
}

function decodeState(data: Uint8Array): number {
  return new DataView(data.buffer, data.byteOffset).getUint32(0, true);
}
