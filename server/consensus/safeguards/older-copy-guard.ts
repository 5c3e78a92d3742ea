import { crc32c } from "../../base/crc32c.ts";
import { ExplainedError } from "../../base/explained-error.ts";
import { hexId, NO_NODE, type Index, type NodeId } from "../../base/ids.ts";
import type { LogComparison, LogEnd } from "../../ports/log-comparison.ts";
import type { Logger } from "../../ports/logger.ts";
import { EntryType, MessageType, type Message } from "../../proto/raft-message.ts";
import { isUpToDate, type EntryId } from "../../raft/log.ts";
import type { MemoryStorage } from "../../raft/memory-storage.ts";
import { jointVoters } from "../../raft/quorum-joint.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import type { KnownMembers } from "../known-members.ts";

/** Strangers can call themselves by any id. */
const MAX_REPORTERS = 32;
/** Of each end of an entry. The id of its request is at one of them. */
const FINGERPRINT_BYTES = 256;

export interface OlderCopyGuardOptions {
  readonly raft: Pick<RawNode, "status" | "basicStatus" | "resetMemberProgress">;
  /** What the WAL has synced. */
  readonly logId: Pick<MemoryStorage, "lastIndex" | "term" | "firstIndex" | "entries">;
  readonly logger: Logger;
  readonly members: Pick<KnownMembers, "isKnown" | "isRemoved">;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Keeps a member that runs on an older copy of its data dir from electing a leader without the writes that it has forgotten. Raft
 * relies on a voter's log to hold all that it acknowledged (Raft thesis 3.6.1).
 *
 * Peers remember how far a member had applied its log. One whose log is shorter than that helps to elect only the voter with the
 * newest log of all, so every voter has to be there. That also lets a cluster come back from copies of different ages. The guard ends
 * once the member has caught up with a leader.
 */
export class OlderCopyGuard implements LogComparison {
  readonly #options: OlderCopyGuardOptions;
  /** Peers that remember a longer log. */
  readonly #reporters = new Set<NodeId>();
  /** Where the other voters' logs end, as they said when they were met or asked for votes. */
  readonly #peerLogEnds = new Map<NodeId, EntryId>();
  /** Of the peer that has applied the most: a copy may name voters that have been removed since. */
  #mostAdvancedPeer: LogEnd | undefined;
  #leaderCommit: Index = 0;

  constructor(options: OlderCopyGuardOptions) {
    this.#options = options;
  }

  /** An index that this member's log never falls below; 0 while its peers know better. */
  appliedIndexToReport(): Index {
    return this.#isActive ? 0 : this.#applied;
  }

  /** A copy from a time when this member was the only voter would need nobody's vote. */
  get mayCampaign(): boolean {
    return !this.#isActive || this.#otherVoters().length > 0;
  }

  /** Whether each other voter has had its say on this member's log. */
  get hasAllLogEnds(): boolean {
    return this.#otherVoters().every((id) => this.#peerLogEnds.has(id));
  }

  end(): LogEnd {
    const { raft, logId } = this.#options;
    return {
      ...this.#endAt(logId.lastIndex()),
      appliedIndex: this.#applied,
      appliedTerm: logId.term(this.#applied) ?? 0,
      voters: [...jointVoters(raft.status().configuration)],
    };
  }

  contradicts({ index, term, fingerprint, appliedIndex, appliedTerm }: LogEnd): boolean {
    const committedTerm = appliedIndex <= this.#applied ? this.#options.logId.term(appliedIndex) : undefined;
    if (committedTerm !== undefined && appliedTerm !== 0 && committedTerm !== appliedTerm) return true;
    const localEnd = this.#endAt(index);
    return (
      localEnd.term === term && localEnd.fingerprint !== fingerprint && localEnd.fingerprint !== 0 && fingerprint !== 0
    );
  }

  onFirstContact(peer: NodeId, end: LogEnd): boolean {
    const { raft, logger } = this.#options;
    this.#peerLogEnds.set(peer, end);
    if (end.voters.length > 0 && end.appliedIndex > (this.#mostAdvancedPeer?.appliedIndex ?? 0))
      this.#mostAdvancedPeer = end;
    const match = raft.status().progress.get(peer)?.match ?? 0;
    if (end.index >= match) return false;
    logger.warn("a peer has lost entries that it had acknowledged; sending them again", {
      "remote-peer-id": hexId(peer),
      "acknowledged-index": match,
      "last-index": end.index,
    });
    raft.resetMemberProgress(peer);
    return true;
  }

  onRecordedIndex(peer: NodeId, applied: Index): void {
    const { raft, logId, logger, members, onFailure } = this.#options;
    if (applied === 0 || members.isRemoved(peer)) return;
    // A lone leader knows every member that has ever heard it, unless it has elected itself on a copy before that one called.
    const isLeader = raft.basicStatus().role === "leader";
    if (!members.isKnown(peer) && isLeader && this.#hasCaughtUp() && this.#otherVoters().length === 0)
      return onFailure(new ExplainedError(soleVoterMessage(peer)));
    if (applied <= logId.lastIndex() || this.#reporters.size >= MAX_REPORTERS) return;
    if (!this.#isActive) {
      if (this.#hasCaughtUp()) return;
      logger.warn(
        "this member lacks writes that it acknowledged: its data directory is an older copy or was emptied. " +
          "Until it has caught up, it votes only if all voters are running. If some are permanently lost, start " +
          "the member that has the newest data with --force-new-cluster",
        { "remote-peer-id": hexId(peer), "remembered-index": applied, "last-index": logId.lastIndex() },
      );
    }
    this.#reporters.add(peer);
  }

  /** Whether raft must not see a message: a request for a vote, or a vote, that could elect a log that is not the newest. */
  shouldDrop({ type, from, index, logTerm, commit, reject }: Message): boolean {
    if (type === MessageType.App) this.#leaderCommit = commit;
    if (!this.#isActive) return false;
    if (type === MessageType.Vote || type === MessageType.PreVote) {
      const end = { index, term: logTerm };
      if (this.#otherVoters().includes(from)) this.#peerLogEnds.set(from, end);
      return !this.#isNewest(end);
    }
    if (reject || (type !== MessageType.VoteResp && type !== MessageType.PreVoteResp)) return false;
    return !this.#isNewest(this.end());
  }

  /** To be called at every tick. */
  tick(): void {
    if (!this.#isActive) return;
    const { members, logger } = this.#options;
    // After --force-new-cluster the former members have no say.
    if (!this.#hasCaughtUp() && ![...this.#reporters].every((id) => members.isRemoved(id))) return;
    this.#reporters.clear();
    logger.info("this member votes normally again");
  }

  get #applied(): Index {
    const { raft, logId } = this.#options;
    return Math.min(raft.basicStatus().applied, logId.lastIndex());
  }

  get #isActive(): boolean {
    return this.#reporters.size > 0;
  }

  /** Only requests have a print: founders may name each other differently in their first entries. */
  #endAt(index: Index): Pick<LogEnd, "index" | "term" | "fingerprint"> {
    const { logId } = this.#options;
    const isInLog = index >= logId.firstIndex() && index <= logId.lastIndex();
    const entry = isInLog ? logId.entries(index, index + 1, Infinity)?.[0] : undefined;
    const data = entry?.type === EntryType.Normal ? entry.data : undefined;
    const fingerprint = data
      ? crc32c(data.subarray(-FINGERPRINT_BYTES), crc32c(data.subarray(0, FINGERPRINT_BYTES)))
      : 0;
    return { index, term: logId.term(index) ?? 0, fingerprint };
  }

  /** All that earlier leaders committed comes before the present one's entries. */
  #hasCaughtUp(): boolean {
    const { raft, logId } = this.#options;
    const { leader, term, applied } = raft.basicStatus();
    return leader !== NO_NODE && applied >= this.#leaderCommit && logId.term(applied) === term;
  }

  #isNewest(end: EntryId): boolean {
    return this.#otherVoters().every((id) => {
      const peerEnd = this.#peerLogEnds.get(id);
      return peerEnd === undefined ? this.#isRemovedVoter(id, end) : isUpToDate(end, peerEnd);
    });
  }

  /** Whether a voter is known to have been removed, by an entry that a log with this end has. */
  #isRemovedVoter(voter: NodeId, end: EntryId): boolean {
    if (!this.#mostAdvancedPeer) return false;
    const { appliedIndex: index, appliedTerm: term, voters } = this.#mostAdvancedPeer;
    return index > this.#applied && !voters.includes(voter) && isUpToDate(end, { index, term });
  }

  #otherVoters(): readonly NodeId[] {
    const { id, configuration } = this.#options.raft.status();
    return [...jointVoters(configuration)].filter((voter) => voter !== id);
  }
}

function soleVoterMessage(peer: NodeId): string {
  return (
    `this member is the sole voter in an older copy of its data directory, but member ${hexId(peer)} ` +
    "has since joined its cluster. Back up the data directory if you need the writes made here, then empty " +
    "it and start with --initial-cluster-state=existing. To replace the cluster with this copy, stop the " +
    "other members first"
  );
}
