import type { NodeId } from "../../lib/base/ids.ts";
import type { ImpairmentCause } from "../../lib/base/impairment-cause.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { jointCommittedIndex, jointVoters } from "../raft/quorum-joint.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { Status } from "../raft/status.ts";
import { DiskStallDetector } from "./disk-stall-detector.ts";
import { LeaderContact } from "./leader-contact.ts";
import type { Leadership } from "./leadership.ts";

/** A shorter silence is normal, because a heartbeat and a tick may each be late. */
const MIN_SUSPICION_TICKS = 3;
/** The time that the other followers get to report the loss of the leader. */
const REPORT_TICKS = 2;
/** The election timeouts that a member may take to find its first leader. */
const STARTUP_ELECTION_TIMEOUTS = 3;
/** LevelDB can delay writes for seconds under overload, so the store gets more time than the WAL. */
const STORE_STALL_ELECTION_TIMEOUTS = 5;
/**
 * A fault that is shorter than an election timeout must move no stream. TCP doubles the delay of each retransmission,
 * so such a cut can silence a connection for almost twice its length.
 */
const MOVE_STREAMS_ELECTION_TIMEOUTS = 2;
/**
 * How long peers that refuse connections count as dead. By then, streams that require a leader have got etcd's error.
 * Later, the streams move, because a firewall can refuse connections too.
 */
const GONE_ELECTION_TIMEOUTS = 7;
/** The pause between two attempts to resign. A failed transfer blocks writes for one election timeout. */
const RESIGN_ELECTION_TIMEOUTS = 3;

export interface ImpairmentDetectorOptions {
  readonly selfId: NodeId;
  readonly raft: Pick<RawNode, "status" | "stableIndex" | "knownCommit" | "forgetLeader">;
  readonly leadership: Leadership;
  readonly electionTicks: number;
  /** Whether the feature gate ClientRedirect is enabled. If not, the detector only makes a leader with a stalled WAL resign. */
  readonly redirectsClients: boolean;
  readonly isConnected: (id: NodeId) => boolean;
  /** Asks the leader for a response, because its heartbeat interval may be longer than this member's. */
  readonly probeLeader: () => void;
  readonly sendLossReports: (reports: readonly Message[]) => void;
  /** Transfers leadership to another voter. */
  readonly resign: (cause: ImpairmentCause) => void;
  /** Called when the cause or `movesStreams` changes. `ticks` is the time for which the fault has lasted. */
  readonly onChange: (cause: ImpairmentCause | undefined, ticks: number, movesStreams: boolean) => void;
}

/**
 * Decides whether this member is impaired: whether it cannot serve its clients, while another member may be able to.
 *
 * An election that a quorum is waiting for is no impairment, and neither is a stall of so many disks that nothing
 * commits. No other member could serve then. For the same reason, a sole voter is never impaired.
 */
export class ImpairmentDetector {
  readonly contact: LeaderContact;
  /** Watches the writes to the WAL. */
  readonly wal = new DiskStallDetector();
  /** Watches the store's I/O for which applying waits. The time that a large entry needs to compute does not count. */
  readonly store = new DiskStallDetector();
  readonly #options: ImpairmentDetectorOptions;
  readonly #suspicionTicks: number;
  /** The peers whose ports refuse connections. */
  readonly #gonePeers = new Set<NodeId>();
  #cause: ImpairmentCause | undefined;
  #movesStreams = false;
  #ticksUntilResignation = 0;

  constructor(options: ImpairmentDetectorOptions) {
    this.#options = options;
    this.contact = new LeaderContact(options.selfId, options.leadership);
    this.#suspicionTicks = Math.max(MIN_SUSPICION_TICKS, Math.ceil(options.electionTicks / 4));
  }

  /** Whether this member's proposals stay in their queue, from which their clients can still be sent elsewhere. */
  get holdsProposals(): boolean {
    return this.#options.redirectsClients && this.contact.silentTicks >= this.#suspicionTicks;
  }

  /** Whether this member must not take over leadership, because it would only pass it on. */
  get declinesLeadership(): boolean {
    return Math.max(this.wal.stalledTicks, this.store.stalledTicks) >= this.#options.electionTicks;
  }

  onPeerGone(id: NodeId): void {
    this.#gonePeers.add(id);
  }

  tick(): void {
    const { raft, redirectsClients, probeLeader, sendLossReports, isConnected, onChange } = this.#options;
    const status = raft.status();
    for (const id of this.#gonePeers) if (isConnected(id)) this.#gonePeers.delete(id);
    this.wal.tick();
    if (redirectsClients) this.store.tick();
    this.contact.tick(status.configuration);
    // A voter forgets a silent leader when it campaigns, which is at the latest after this time. A learner never does.
    if (this.contact.silentTicks === 2 * this.#options.electionTicks && status.configuration.learners.has(status.id))
      raft.forgetLeader();
    const stall = this.#findStall();
    this.#resignIfDue(status, stall);
    if (!redirectsClients) return;
    if (this.contact.silentTicks === this.#suspicionTicks && status.role === "follower") probeLeader();
    if (this.holdsProposals) sendLossReports(this.contact.lossReports(status.configuration));
    const voters = jointVoters(status.configuration);
    const cause = voters.size === 1 && voters.has(status.id) ? undefined : (this.#findSilence(status) ?? stall);
    const movesStreams = cause !== undefined && this.#shouldMoveStreams(cause, status);
    if (cause === this.#cause && movesStreams === this.#movesStreams) return;
    this.#cause = cause;
    this.#movesStreams = movesStreams;
    onChange(cause, Math.max(this.contact.silentTicks, this.wal.stalledTicks, this.store.stalledTicks), movesStreams);
  }

  #shouldMoveStreams(cause: ImpairmentCause, status: Status): boolean {
    const limitTicks = MOVE_STREAMS_ELECTION_TIMEOUTS * this.#options.electionTicks;
    if (cause === "store-stalled") return true;
    if (cause === "wal-stalled") return this.wal.stalledTicks >= limitTicks;
    // A former leader gets reports late, so any recent sign of a shared loss counts.
    const isCutOff =
      this.contact.silentTicks >= limitTicks && !this.contact.isLossShared(status.configuration, limitTicks);
    return isCutOff && this.#mayOthersHaveQuorum(status, limitTicks);
  }

  /** If the other voters have no quorum, no member is better, and the streams stay or fail as they do in etcd. */
  #mayOthersHaveQuorum({ id, configuration }: Status, recentTicks: number): boolean {
    const { electionTicks, isConnected } = this.#options;
    const others = [...jointVoters(configuration)].filter((voter) => voter !== id);
    // A connected voter that reports no loss has a leader, whatever the ports of the other peers say.
    const hasLeader = (voter: NodeId): boolean => isConnected(voter) && !this.contact.hasHeardFrom(voter, recentTicks);
    const trustsRefusals = this.contact.silentTicks < GONE_ELECTION_TIMEOUTS * electionTicks && !others.some(hasLeader);
    const mayVote = (voter: NodeId): number => Number(voter !== id && !(trustsRefusals && this.#gonePeers.has(voter)));
    return jointCommittedIndex(configuration, mayVote) > 0;
  }

  #findSilence({ role, configuration }: Status): ImpairmentCause | undefined {
    const { electionTicks, leadership } = this.#options;
    const limitTicks = leadership.lastKnown
      ? Math.max(this.#suspicionTicks + REPORT_TICKS, electionTicks / 2)
      : STARTUP_ELECTION_TIMEOUTS * electionTicks;
    if (this.contact.silentTicks < limitTicks) return undefined;
    if (role === "leader") return "no-quorum";
    return this.contact.isLossShared(configuration, this.#suspicionTicks) ? undefined : "no-leader";
  }

  #findStall(): ImpairmentCause | undefined {
    const { raft, electionTicks } = this.#options;
    // A commit beyond this member's WAL shows that the disks of a quorum work.
    if (this.wal.stalledTicks >= electionTicks && raft.knownCommit > raft.stableIndex) return "wal-stalled";
    return this.store.stalledTicks >= STORE_STALL_ELECTION_TIMEOUTS * electionTicks ? "store-stalled" : undefined;
  }

  #resignIfDue({ role }: Status, stall: ImpairmentCause | undefined): void {
    const { electionTicks, resign } = this.#options;
    if (this.#ticksUntilResignation > 0) this.#ticksUntilResignation--;
    if (role !== "leader" || stall === undefined || this.#ticksUntilResignation > 0) return;
    this.#ticksUntilResignation = RESIGN_ELECTION_TIMEOUTS * electionTicks;
    resign(stall);
  }
}
