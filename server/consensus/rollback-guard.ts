import { hexId, NO_NODE, type Index, type NodeId } from "../base/ids.ts";
import type { Logger } from "../ports/logger.ts";
import { MessageType, type Message } from "../proto/raft-message.ts";
import { isUpToDate, type EntryId } from "../raft/log.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import { jointVoters } from "../raft/quorum-joint.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { KnownMembers } from "./known-members.ts";

/** Strangers can call themselves by any id. */
const MAX_WITNESSES = 32;

export interface RollbackGuardOptions {
  readonly raft: Pick<RawNode, "status" | "basicStatus">;
  /** What the WAL has synced. */
  readonly log: Pick<MemoryStorage, "lastIndex" | "term">;
  readonly logger: Logger;
  readonly members: Pick<KnownMembers, "isRemoved">;
}

/**
 * Keeps a member that runs on an older copy of its data dir from electing a leader without the writes that it has forgotten. Raft
 * relies on a voter's log to hold all that it acknowledged (Raft thesis 3.6.1).
 *
 * Peers remember how far a member had applied its log. One whose log is shorter than that helps to elect only the voter with the
 * newest log of all, so every voter has to be there. That also lets a cluster come back from copies of different ages. The guard ends
 * once the member has caught up with a leader.
 */
export class RollbackGuard {
  readonly #options: RollbackGuardOptions;
  /** Peers that remember a longer log. */
  readonly #witnesses = new Set<NodeId>();
  /** Where the other voters' logs end, as their requests for votes say. */
  readonly #ends = new Map<NodeId, EntryId>();

  constructor(options: RollbackGuardOptions) {
    this.#options = options;
  }

  /** An index that this member's log never falls below; 0 while its peers know better. */
  get appliedToRemember(): Index {
    const { raft, log } = this.#options;
    return this.#isOn ? 0 : Math.min(raft.basicStatus().applied, log.lastIndex());
  }

  /** A copy from a time when this member was the only voter would need nobody's vote. */
  get mayCampaign(): boolean {
    return !this.#isOn || this.#otherVoters().length > 0;
  }

  onRemembered(by: NodeId, applied: Index): void {
    const { log, logger, members } = this.#options;
    if (applied <= log.lastIndex() || members.isRemoved(by) || this.#witnesses.size >= MAX_WITNESSES) return;
    if (!this.#isOn) {
      if (this.#hasCaughtUp()) return;
      logger.warn(
        "this member's data dir is an older copy, without writes that it has acknowledged. Until it has caught up it votes only if all " +
          "voters run. If some are lost for good, start the member with the newest data with --force-new-cluster",
        { "remote-peer-id": hexId(by), "remembered-index": applied, "last-index": log.lastIndex() },
      );
    }
    this.#witnesses.add(by);
  }

  /** Whether raft must not see a message: a request for a vote, or a vote, that could elect a log that is not the newest. */
  refuses({ type, from, index, logTerm, reject }: Message): boolean {
    if (!this.#isOn) return false;
    if (type === MessageType.Vote || type === MessageType.PreVote) {
      const end = { index, term: logTerm };
      if (this.#otherVoters().includes(from)) this.#ends.set(from, end);
      return !this.#isNewest(end);
    }
    if (reject || (type !== MessageType.VoteResp && type !== MessageType.PreVoteResp)) return false;
    const { log } = this.#options;
    return !this.#isNewest({ index: log.lastIndex(), term: log.term(log.lastIndex()) ?? 0 });
  }

  /** To be called at every tick. */
  look(): void {
    if (!this.#isOn) return;
    const { members, logger } = this.#options;
    // After --force-new-cluster the former members have no say.
    if (!this.#hasCaughtUp() && ![...this.#witnesses].every((id) => members.isRemoved(id))) return;
    this.#witnesses.clear();
    this.#ends.clear();
    logger.info("this member votes as any other again");
  }

  get #isOn(): boolean {
    return this.#witnesses.size > 0;
  }

  /** All that earlier leaders committed comes before the present one's entries. One that this member told more ends it (`raft/lost-entries-error`). */
  #hasCaughtUp(): boolean {
    const { raft, log } = this.#options;
    const { leader, term, commit } = raft.basicStatus();
    return leader !== NO_NODE && log.term(commit) === term;
  }

  #isNewest(end: EntryId): boolean {
    return this.#otherVoters().every((id) => {
      const theirs = this.#ends.get(id);
      return theirs !== undefined && isUpToDate(end, theirs);
    });
  }

  #otherVoters(): readonly NodeId[] {
    const { id, configuration } = this.#options.raft.status();
    return [...jointVoters(configuration)].filter((voter) => voter !== id);
  }
}
