import type { Index, NodeId, Term } from "../base/ids.ts";
import type { TermHistory, TermStart } from "../base/term-history.ts";

/** A description of a member's whole log, including the part that is compacted. */
export interface LogHistory {
  readonly memberId: NodeId;
  /** It ends before `lastIndex` while the member installs a snapshot. */
  readonly terms: TermHistory;
  readonly commit: Index;
  readonly lastIndex: Index;
}

/** The last entry of a member's log, together with the last entry that the member has applied. */
export interface LogEnd {
  readonly index: Index;
  readonly term: Term;
  /** A checksum of the entry's request. It is 0 if the entry holds no request or has been compacted. */
  readonly fingerprint: number;
  /** The index of the last applied entry, which is therefore committed. */
  readonly appliedIndex: Index;
  readonly appliedTerm: Term;
  /** The voters as of the applied entry. Empty if the member did not report them or has applied nothing. */
  readonly voters: readonly NodeId[];
  /** How the latest applied terms began. Unlike an entry, this outlasts a compaction. */
  readonly termStarts: readonly TermStart[];
}

/**
 * Compares this member's log with a peer's before Raft receives the peer's messages. Raft itself assumes that a disk
 * never reverts to an older state.
 */
export interface LogComparison {
  /** Returns the end of this member's log. */
  end(): LogEnd;
  /**
   * Returns the applied index that peers should record for this member. A result of 0 means that they keep the index
   * that they have recorded.
   */
  appliedIndexToReport(): Index;
  /** Handles the applied index that a peer has recorded for this member. The peer need not be a known member. */
  onRecordedIndex(peer: NodeId, applied: Index, isPeerStandby: boolean): void;
  /**
   * Checks whether this member's log conflicts with a peer's. The logs conflict if they hold different requests at the
   * same index and term, have committed different entries at the same index, or began a term differently.
   */
  contradicts(end: LogEnd): boolean;
  /**
   * Handles the first contact with a peer since that peer started. Returns true if the peer lacks entries that it has
   * acknowledged to this member.
   */
  onFirstContact(peer: NodeId, end: LogEnd): boolean;
  /** Handles every later report of a peer. At first contact, that peer may not have replayed its log yet. */
  onLaterContact(end: LogEnd): void;
}
