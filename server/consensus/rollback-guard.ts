import { crc32c } from "../base/crc32c.ts";
import { ExplainedError } from "../base/explained-error.ts";
import { hexId, NO_NODE, type Index, type NodeId } from "../base/ids.ts";
import type { LogComparison, LogEnd } from "../ports/log-comparison.ts";
import type { Logger } from "../ports/logger.ts";
import { EntryType, MessageType, type Message } from "../proto/raft-message.ts";
import { isUpToDate, type EntryId } from "../raft/log.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import { jointVoters } from "../raft/quorum-joint.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { KnownMembers } from "./known-members.ts";

/** Strangers can call themselves by any id. */
const MAX_WITNESSES = 32;
/** Of each end of an entry. The id of its request is at one of them. */
const PRINT_BYTES = 256;

export interface RollbackGuardOptions {
  readonly raft: Pick<RawNode, "status" | "basicStatus" | "forgetProgress">;
  /** What the WAL has synced. */
  readonly log: Pick<MemoryStorage, "lastIndex" | "term" | "firstIndex" | "entries">;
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
export class RollbackGuard implements LogComparison {
  readonly #options: RollbackGuardOptions;
  /** Peers that remember a longer log. */
  readonly #witnesses = new Set<NodeId>();
  /** Where the other voters' logs end, as they said when they were met or asked for votes. */
  readonly #ends = new Map<NodeId, EntryId>();
  /** Of the peer that has applied the most: a copy may name voters that have been removed since. */
  #furthest: LogEnd | undefined;
  #leaderCommit: Index = 0;

  constructor(options: RollbackGuardOptions) {
    this.#options = options;
  }

  /** An index that this member's log never falls below; 0 while its peers know better. */
  appliedToRemember(): Index {
    return this.#isOn ? 0 : this.#applied;
  }

  /** A copy from a time when this member was the only voter would need nobody's vote. */
  get mayCampaign(): boolean {
    return !this.#isOn || this.#otherVoters().length > 0;
  }

  /** Whether each other voter has had its say on this member's log. */
  get hasMetAll(): boolean {
    return this.#otherVoters().every((id) => this.#ends.has(id));
  }

  end(): LogEnd {
    const { raft, log } = this.#options;
    return {
      ...this.#endAt(log.lastIndex()),
      appliedIndex: this.#applied,
      appliedTerm: log.term(this.#applied) ?? 0,
      voters: [...jointVoters(raft.status().configuration)],
    };
  }

  contradicts({ index, term, print, appliedIndex, appliedTerm }: LogEnd): boolean {
    const committedTerm = appliedIndex <= this.#applied ? this.#options.log.term(appliedIndex) : undefined;
    if (committedTerm !== undefined && appliedTerm !== 0 && committedTerm !== appliedTerm) return true;
    const ours = this.#endAt(index);
    return ours.term === term && ours.print !== print && ours.print !== 0 && print !== 0;
  }

  onMet(peer: NodeId, end: LogEnd): boolean {
    const { raft, logger } = this.#options;
    this.#ends.set(peer, end);
    if (end.voters.length > 0 && end.appliedIndex > (this.#furthest?.appliedIndex ?? 0)) this.#furthest = end;
    const match = raft.status().progress.get(peer)?.match ?? 0;
    if (end.index >= match) return false;
    logger.warn("a peer has lost entries that it had acknowledged; sending them again", {
      "remote-peer-id": hexId(peer),
      "acknowledged-index": match,
      "last-index": end.index,
    });
    raft.forgetProgress(peer);
    return true;
  }

  onRemembered(by: NodeId, applied: Index): void {
    const { raft, log, logger, members, onFailure } = this.#options;
    if (applied === 0 || members.isRemoved(by)) return;
    // A lone leader knows every member that has ever heard it, unless it has elected itself on a copy before that one called.
    const isLeader = raft.basicStatus().role === "leader";
    if (!members.isKnown(by) && isLeader && this.#hasCaughtUp() && this.#otherVoters().length === 0)
      return onFailure(new ExplainedError(ledAlone(by)));
    if (applied <= log.lastIndex() || this.#witnesses.size >= MAX_WITNESSES) return;
    if (!this.#isOn) {
      if (this.#hasCaughtUp()) return;
      logger.warn(
        "this member lacks writes that it acknowledged: its data directory is an older copy or was emptied. " +
          "Until it has caught up, it votes only if all voters are running. If some are permanently lost, start " +
          "the member that has the newest data with --force-new-cluster",
        { "remote-peer-id": hexId(by), "remembered-index": applied, "last-index": log.lastIndex() },
      );
    }
    this.#witnesses.add(by);
  }

  /** Whether raft must not see a message: a request for a vote, or a vote, that could elect a log that is not the newest. */
  refuses({ type, from, index, logTerm, commit, reject }: Message): boolean {
    if (type === MessageType.App) this.#leaderCommit = commit;
    if (!this.#isOn) return false;
    if (type === MessageType.Vote || type === MessageType.PreVote) {
      const end = { index, term: logTerm };
      if (this.#otherVoters().includes(from)) this.#ends.set(from, end);
      return !this.#isNewest(end);
    }
    if (reject || (type !== MessageType.VoteResp && type !== MessageType.PreVoteResp)) return false;
    return !this.#isNewest(this.end());
  }

  /** To be called at every tick. */
  look(): void {
    if (!this.#isOn) return;
    const { members, logger } = this.#options;
    // After --force-new-cluster the former members have no say.
    if (!this.#hasCaughtUp() && ![...this.#witnesses].every((id) => members.isRemoved(id))) return;
    this.#witnesses.clear();
    logger.info("this member votes normally again");
  }

  get #applied(): Index {
    const { raft, log } = this.#options;
    return Math.min(raft.basicStatus().applied, log.lastIndex());
  }

  get #isOn(): boolean {
    return this.#witnesses.size > 0;
  }

  /** Only requests have a print: founders may name each other differently in their first entries. */
  #endAt(index: Index): Pick<LogEnd, "index" | "term" | "print"> {
    const { log } = this.#options;
    const isHeld = index >= log.firstIndex() && index <= log.lastIndex();
    const entry = isHeld ? log.entries(index, index + 1, Infinity)?.[0] : undefined;
    const data = entry?.type === EntryType.Normal ? entry.data : undefined;
    const print = data ? crc32c(data.subarray(-PRINT_BYTES), crc32c(data.subarray(0, PRINT_BYTES))) : 0;
    return { index, term: log.term(index) ?? 0, print };
  }

  /** All that earlier leaders committed comes before the present one's entries. */
  #hasCaughtUp(): boolean {
    const { raft, log } = this.#options;
    const { leader, term, applied } = raft.basicStatus();
    return leader !== NO_NODE && applied >= this.#leaderCommit && log.term(applied) === term;
  }

  #isNewest(end: EntryId): boolean {
    return this.#otherVoters().every((id) => {
      const theirs = this.#ends.get(id);
      return theirs === undefined ? this.#hasLeft(id, end) : isUpToDate(end, theirs);
    });
  }

  /** Whether a voter is known to have been removed, by an entry that a log with this end has. */
  #hasLeft(voter: NodeId, end: EntryId): boolean {
    if (!this.#furthest) return false;
    const { appliedIndex: index, appliedTerm: term, voters } = this.#furthest;
    return index > this.#applied && !voters.includes(voter) && isUpToDate(end, { index, term });
  }

  #otherVoters(): readonly NodeId[] {
    const { id, configuration } = this.#options.raft.status();
    return [...jointVoters(configuration)].filter((voter) => voter !== id);
  }
}

function ledAlone(witness: NodeId): string {
  return (
    `this member is the sole voter in an older copy of its data directory, but member ${hexId(witness)} ` +
    "has since joined its cluster. Back up the data directory if you need the writes made here, then empty " +
    "it and start with --initial-cluster-state=existing. To replace the cluster with this copy, stop the " +
    "other members first"
  );
}
