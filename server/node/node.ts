import type { ClusterId, Index, NodeId, Revision, Term } from "../base/ids.ts";
import type { Caller } from "../auth/caller.ts";
import type { Outcome } from "../apply/outcome.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { HashKvResult } from "../mvcc/hash.ts";
import type { Deferred } from "../mvcc/deferred.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import type { WatchTarget } from "../mvcc/watch-target.ts";
import type { Clock } from "../ports/clock.ts";
import type { Logger } from "../ports/logger.ts";
import type { InternalRaftRequest } from "../proto/gen/raft_internal_pb.js";
import type { AppliedIndex } from "../replica/applied-index.ts";
import type { Compactor } from "../replica/store/compactor.ts";
import type { Defragmenter } from "../replica/store/defragmenter.ts";
import type { Hashing } from "../replica/integrity/hashing.ts";
import type { Leadership } from "../replica/leadership.ts";
import type { LeaseKeeper } from "../replica/lease-keeper.ts";
import type { Logins } from "../replica/logins.ts";
import type { MemberService } from "../replica/members/member-service.ts";
import type { NodeConfig } from "./node-options.ts";
import type { NodeTallies } from "../replica/node-tallies.ts";
import type { Asker } from "../replica/proposals.ts";
import type { Command } from "../replica/command.ts";
import type { ReadGate } from "../consensus/read-gate.ts";
import type { Replica } from "../volume/replica.ts";
import type { SnapshotReader } from "../replica/snapshots/snapshot-slots.ts";
import type { SnapshotSource, TakenSnapshot } from "../replica/snapshots/snapshot-source.ts";
import type { HeldReads, StoreReader } from "../replica/store/store-reader.ts";
import type { WatchHandle, Watchers, WatchSink } from "../replica/store/watchers.ts";

/** Where raft stands, at a glance. */
export interface RaftStatus {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
}

/** The parts that a node is made of; `start-node` puts them together. */
export interface NodeParts {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly config: NodeConfig;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly applied: AppliedIndex;
  readonly leadership: Leadership;
  readonly readGate: ReadGate;
  readonly reader: StoreReader;
  readonly watchers: Watchers;
  readonly leases: LeaseKeeper;
  readonly logins: Logins;
  readonly members: MemberService;
  readonly compactor: Compactor;
  readonly hashing: Hashing;
  readonly snapshots: SnapshotSource;
  readonly defragmenter: Defragmenter;
  readonly tallies: NodeTallies;
  readonly openReads: () => number;
  readonly raftStatus: () => RaftStatus;
  readonly propose: (command: Command, caller?: Caller, asker?: Asker) => Promise<Outcome>;
  readonly raiseNoSpace: () => void;
  readonly transferLeader: (target: NodeId) => Promise<void>;
  /** Resolves when the cluster knows this member's name and client URLs: it takes part. */
  readonly published: Promise<void>;
  readonly checkCorruption: () => Promise<void>;
  readonly transferAway: () => Promise<boolean>;
  readonly stop: () => Promise<void>;
}

/** One member, as the services see it: the only way from an RPC to the replicated state. */
export class Node {
  readonly #parts: NodeParts;

  constructor(parts: NodeParts) {
    this.#parts = parts;
  }

  get selfId(): NodeId {
    return this.#parts.selfId;
  }

  get clusterId(): ClusterId {
    return this.#parts.clusterId;
  }

  get config(): NodeConfig {
    return this.#parts.config;
  }

  get clock(): Clock {
    return this.#parts.clock;
  }

  get logger(): Logger {
    return this.#parts.logger;
  }

  /** The replicated state as applied here. Another object after a snapshot was installed: do not keep it. */
  get machine(): StateMachine {
    return this.#parts.replica.machine;
  }

  get leadership(): Leadership {
    return this.#parts.leadership;
  }

  get leases(): LeaseKeeper {
    return this.#parts.leases;
  }

  /** Who has logged in with a simple token. */
  get logins(): Logins {
    return this.#parts.logins;
  }

  get members(): MemberService {
    return this.#parts.members;
  }

  get raftStatus(): RaftStatus {
    return this.#parts.raftStatus();
  }

  /** A learner serves hardly anything (etcd-surface §1). */
  get isLearner(): boolean {
    return this.machine.membership.member(this.selfId)?.isLearner ?? false;
  }

  /**
   * Brings a command through the log, on somebody's behalf; resolves with what applying it gave, which may be a fault. It
   * is not begun once its asker has been cancelled.
   */
  propose(command: Command, caller?: Caller, asker?: Asker): Promise<Outcome> {
    return this.#parts.propose(command, caller, asker);
  }

  /** Whether the quota has room for a write, as this member sees it. */
  quotaAllows(request: InternalRaftRequest): boolean {
    return this.machine.quotaAllows(request);
  }

  /** Raises this member's NOSPACE alarm, in the background. */
  raiseNoSpace(): void {
    this.#parts.raiseNoSpace();
  }

  /** Resolves when a read of this member's state is linearizable as of this call. */
  linearizable(): Promise<void> {
    return this.#parts.readGate.pass();
  }

  /**
   * Does a read with pauses if it is long; synchronous if it is short and memory holds what it needs. It is given up with whoever
   * asked for it.
   */
  read<T>(work: Fetching<T>, asker?: Asker): T | Promise<T> {
    return this.#parts.reader.run(work, asker);
  }

  /** Claims memory for a large answer: undefined, or resolves when it is there. */
  makeRoom(asker: Asker, bytes: number): Promise<void> | undefined {
    return this.#parts.reader.makeRoom(asker, bytes);
  }

  /** Begins reads that belong together: what is there now stays until they are released. */
  holdReads(): HeldReads {
    return this.#parts.reader.hold();
  }

  /** Makes an answer that an entry has left to be made. */
  resolve<T>(deferred: Deferred<T>, asker?: Asker): T | Promise<T> {
    return this.#parts.reader.resolve(deferred, asker);
  }

  watch(target: Omit<WatchTarget, "minRevision">, startRevision: Revision, sink: WatchSink): WatchHandle {
    return this.#parts.watchers.add(target, startRevision, sink);
  }

  /** What this member has done since its process started. */
  get tallies(): NodeTallies {
    return this.#parts.tallies;
  }

  /** Reads that hold back the deletion of what they still need. */
  get openReads(): number {
    return this.#parts.openReads();
  }

  get watcherCounts(): { readonly all: number; readonly behind: number } {
    return { all: this.#parts.watchers.watcherCount, behind: this.#parts.watchers.behindCount };
  }

  /** Resolves when the rows below a compacted revision are gone. */
  compactionFinished(revision: Revision): Promise<void> {
    return this.#parts.compactor.finished(revision);
  }

  hashKv(revision: Revision, asker?: Asker): Promise<HashKvResult> {
    return this.#parts.hashing.hashKv(revision, asker);
  }

  hash(asker?: Asker): Promise<number> {
    return this.#parts.hashing.hash(asker);
  }

  /** The whole state as a database file; the caller releases it. */
  takeSnapshot(reader: SnapshotReader, isWanted: () => boolean): Promise<TakenSnapshot> {
    return this.#parts.snapshots.takeForClient(reader, isWanted);
  }

  defragment(): Promise<void> {
    return this.#parts.defragmenter.run();
  }

  /**
   * Hands leadership to a voter; resolves when it leads. Faults: not-leader, bad-leader-transferee, timeout-leader-transfer;
   * leader-changed if somebody else leads now.
   */
  transferLeader(target: NodeId): Promise<void> {
    return this.#parts.transferLeader(target);
  }

  /** Resolves when the cluster knows this member's name and client URLs: it takes part. */
  get published(): Promise<void> {
    return this.#parts.published;
  }

  /** Before serving: rejects if a peer has other data at the same revision. */
  checkCorruption(): Promise<void> {
    return this.#parts.checkCorruption();
  }

  /** Before a shutdown: leadership moves on if it is here and there is somebody. */
  async transferLeadershipAway(): Promise<void> {
    await this.#parts.transferAway();
  }

  /** Everything is written and closed. */
  stop(): Promise<void> {
    return this.#parts.stop();
  }
}
