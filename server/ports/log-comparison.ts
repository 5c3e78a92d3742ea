import type { Index, NodeId, Term } from "../base/ids.ts";

/** The last entry of a log. */
export interface LogEnd {
  readonly index: Index;
  readonly term: Term;
  /** A checksum of its request; 0: it holds none, or is compacted. */
  readonly fingerprint: number;
  /** The last entry that is applied, and so committed. */
  readonly appliedIndex: Index;
  readonly appliedTerm: Term;
  /** The voters as of that entry; none: the member has not said, or has applied nothing. */
  readonly voters: readonly NodeId[];
}

/** What members tell each other of their logs before raft hears a message: raft takes it for granted that no disk goes back in time. */
export interface LogComparison {
  end(): LogEnd;
  /** How far this member has applied its log, for its peers to remember; 0: they keep what they have. */
  appliedIndexToReport(): Index;
  /** What a peer, who may be a stranger, remembers of that. */
  onRecordedIndex(peer: NodeId, applied: Index): void;
  /** Whether this member has another request under the same index and term, or has committed another entry. */
  contradicts(end: LogEnd): boolean;
  /** A process of a member is met for the first time. True if it lacks entries that it has acknowledged to this one. */
  onFirstContact(peer: NodeId, end: LogEnd): boolean;
}
