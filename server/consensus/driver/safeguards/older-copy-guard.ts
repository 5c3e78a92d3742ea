import { ExplainedError } from "../../../lib/base/explained-error.ts";
import { hexId, NO_NODE, type Index, type NodeId } from "../../../lib/base/ids.ts";
import { entryFingerprint, hasRivalTerm } from "../../../lib/base/term-history.ts";
import type { LogComparison, LogEnd } from "../../../lib/ports/log-comparison.ts";
import type { LogClient } from "../../../lib/ports/log.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { EntryType, MessageType, type Message } from "../../../lib/proto/raft-message.ts";
import { isUpToDate, type EntryId } from "../../raft/log.ts";
import type { MemoryStorage } from "../../raft/memory-storage.ts";
import { jointVoters } from "../../raft/quorum-joint.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import type { KnownMembers } from "../known-members.ts";

/** The maximum number of peers whose reports are tracked. An unknown peer can use any ID, so the set needs a limit. */
const MAX_REPORTERS = 32;
/** The number of terms that a member describes to its peers. A peer compares them with all of its own. */
const REPORTED_TERMS = 16;

export interface OlderCopyGuardOptions {
  readonly raft: Pick<RawNode, "status" | "basicStatus" | "stableIndex" | "resetMemberProgress">;
  /** The part of the log that the WAL has synced. */
  readonly log: Pick<MemoryStorage, "lastIndex" | "term" | "firstIndex" | "entries">;
  readonly client: Pick<LogClient, "appliedTerms">;
  readonly logger: Logger;
  readonly members: Pick<KnownMembers, "isKnown" | "isRemoved">;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Protects elections when this member runs on an older copy of its data directory. Such a member has lost writes that
 * it acknowledged, so its vote could elect a leader that lacks them. Raft relies on a voter's log to hold everything
 * that the voter acknowledged (Raft thesis 3.6.1).
 *
 * Peers record each member's applied index. If this member's log ends before the recorded index, the guard becomes
 * active. The member then helps to elect only the voter with the newest log, which requires all voters to be running.
 * This also lets a cluster recover from copies of different ages. The guard is lifted once the member has caught up
 * with a leader.
 */
export class OlderCopyGuard implements LogComparison {
  readonly #options: OlderCopyGuardOptions;
  /** Peers that have recorded an applied index beyond the end of this member's log. */
  readonly #reporters = new Set<NodeId>();
  /** The ends of the other voters' logs, as reported at first contact or in a vote request. */
  readonly #peerLogEnds = new Map<NodeId, EntryId>();
  /**
   * The log end of the peer with the highest applied index. Its voter list is needed because an older copy may list
   * voters that have since been removed.
   */
  #mostAdvancedPeer: LogEnd | undefined;
  #leaderCommit: Index = 0;
  /**
   * The first announcement that this process received from the latest leader. An earlier process may have committed up
   * to it without that leader's knowledge.
   */
  #firstAnnounced: EntryId = { index: 0, term: 0 };

  constructor(options: OlderCopyGuardOptions) {
    this.#options = options;
  }

  /**
   * Returns the applied index, which this member's log will never fall below. Returns 0 while the guard is active,
   * because peers have then recorded a higher index.
   */
  appliedIndexToReport(): Index {
    return this.#isActive ? 0 : this.#appliedIndex;
  }

  /**
   * Whether this member may campaign. False if it runs on an older copy in which it is the only voter, because it would
   * win without any other vote.
   */
  get mayCampaign(): boolean {
    return !this.#isActive || this.#otherVoters().length > 0;
  }

  /** Whether every other voter has reported the end of its log. */
  get hasAllLogEnds(): boolean {
    return this.#otherVoters().every((id) => this.#peerLogEnds.has(id));
  }

  end(): LogEnd {
    const { raft, log, client } = this.#options;
    return {
      ...this.#describeEntry(log.lastIndex()),
      appliedIndex: this.#appliedIndex,
      appliedTerm: log.term(this.#appliedIndex) ?? 0,
      voters: [...jointVoters(raft.status().configuration)],
      termStarts: client.appliedTerms().starts.slice(-REPORTED_TERMS),
    };
  }

  contradicts({ index, term, fingerprint, appliedIndex, appliedTerm, termStarts }: LogEnd): boolean {
    if (hasRivalTerm(this.#options.client.appliedTerms().starts, termStarts)) return true;
    const committedTerm = appliedIndex <= this.#appliedIndex ? this.#options.log.term(appliedIndex) : undefined;
    if (committedTerm !== undefined && appliedTerm !== 0 && committedTerm !== appliedTerm) return true;
    const localEnd = this.#describeEntry(index);
    return (
      localEnd.term === term && localEnd.fingerprint !== fingerprint && localEnd.fingerprint !== 0 && fingerprint !== 0
    );
  }

  onFirstContact(peer: NodeId, end: LogEnd): boolean {
    const { raft, logger } = this.#options;
    this.#peerLogEnds.set(peer, end);
    this.onLaterContact(end);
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

  onLaterContact(end: LogEnd): void {
    if (end.voters.length > 0 && end.appliedIndex > (this.#mostAdvancedPeer?.appliedIndex ?? 0))
      this.#mostAdvancedPeer = end;
  }

  onRecordedIndex(peer: NodeId, applied: Index, isPeerStandby = false): void {
    const { raft, log, logger, members, onFailure } = this.#options;
    if (applied === 0 || members.isRemoved(peer)) return;
    // A leader that is the sole voter has a record of every member that ever followed it. An unknown peer therefore
    // shows that this member elected itself on an older copy before that peer connected. A standby protects itself,
    // and must not stop the only site that serves.
    const isLeader = raft.basicStatus().role === "leader";
    if (!members.isKnown(peer) && !isPeerStandby && isLeader && this.#hasCaughtUp() && this.#otherVoters().length === 0)
      return onFailure(new ExplainedError(soleVoterMessage(peer)));
    if (applied <= log.lastIndex() || this.#reporters.size >= MAX_REPORTERS) return;
    // No other voter could end a sole voter's wait.
    if (isPeerStandby && this.#otherVoters().length === 0) return;
    if (!this.#isActive) {
      if (this.#hasCaughtUp()) return;
      logger.warn(
        "this member lacks writes that it acknowledged: its data directory is an older copy or was emptied. " +
          "Until it has caught up, it votes only if all voters are running. If some are permanently lost, start " +
          "the member that has the newest data with --force-new-cluster",
        { "remote-peer-id": hexId(peer), "remembered-index": applied, "last-index": log.lastIndex() },
      );
    }
    this.#reporters.add(peer);
  }

  /**
   * Checks whether a message must be dropped before it reaches Raft. While the guard is active, it drops vote requests
   * and votes that could elect a member without the newest log.
   */
  shouldDrop({ type, from, term, index, logTerm, commit, reject }: Message): boolean {
    if (type === MessageType.App) this.#leaderCommit = commit;
    if (type === MessageType.Announce && term > this.#firstAnnounced.term) this.#firstAnnounced = { index, term };
    if (!this.#isActive) return false;
    if (type === MessageType.Vote || type === MessageType.PreVote) {
      const end = { index, term: logTerm };
      if (this.#otherVoters().includes(from)) this.#peerLogEnds.set(from, end);
      return !this.#isNewestLog(end);
    }
    if (reject || (type !== MessageType.VoteResp && type !== MessageType.PreVoteResp)) return false;
    return !this.#isNewestLog(this.end());
  }

  /** Lifts the guard once the member has caught up. Call it on every tick. */
  tick(): void {
    if (!this.#isActive) return;
    const { members, logger } = this.#options;
    // Reports from members that --force-new-cluster has removed do not count.
    if (!this.#hasCaughtUp() && ![...this.#reporters].every((id) => members.isRemoved(id))) return;
    this.#reporters.clear();
    logger.info("this member votes normally again");
  }

  /** The last applied index that the WAL has synced. Later entries may be lost in a power failure. */
  get #appliedIndex(): Index {
    const { raft, log } = this.#options;
    return Math.min(raft.basicStatus().applied, raft.stableIndex, log.lastIndex());
  }

  get #isActive(): boolean {
    return this.#reporters.size > 0;
  }

  /**
   * Returns the index, term and fingerprint of the entry at `index`. Only normal entries have a fingerprint, because
   * initial members may use different names for each other in their first membership entries.
   */
  #describeEntry(index: Index): Pick<LogEnd, "index" | "term" | "fingerprint"> {
    const { log } = this.#options;
    const isInLog = index >= log.firstIndex() && index <= log.lastIndex();
    const entry = isInLog ? log.entries(index, index + 1, Infinity)?.[0] : undefined;
    const data = entry?.type === EntryType.Normal ? entry.data : undefined;
    return { index, term: log.term(index) ?? 0, fingerprint: data ? entryFingerprint(data) : 0 };
  }

  /**
   * Checks whether this member has applied the log up to the leader's commit index, including an entry of the current
   * term. Everything that earlier leaders committed precedes such an entry.
   */
  #hasCaughtUp(): boolean {
    const { raft, log } = this.#options;
    const { leader, term, applied } = raft.basicStatus();
    if (term === this.#firstAnnounced.term && applied < this.#firstAnnounced.index) return false;
    return leader !== NO_NODE && applied >= this.#leaderCommit && log.term(this.#appliedIndex) === term;
  }

  #isNewestLog(end: EntryId): boolean {
    return this.#otherVoters().every((id) => {
      const peerEnd = this.#peerLogEnds.get(id);
      return peerEnd === undefined ? this.#isRemovedVoter(id, end) : isUpToDate(end, peerEnd);
    });
  }

  /**
   * Checks whether the most advanced peer has applied the removal of `voter`, and whether the log that ends at `end` is
   * recent enough to contain that removal.
   */
  #isRemovedVoter(voter: NodeId, end: EntryId): boolean {
    if (!this.#mostAdvancedPeer) return false;
    const { appliedIndex: index, appliedTerm: term, voters } = this.#mostAdvancedPeer;
    return index > this.#appliedIndex && !voters.includes(voter) && isUpToDate(end, { index, term });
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
