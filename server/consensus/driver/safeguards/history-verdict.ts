import type { Index, NodeId } from "../../../lib/base/ids.ts";
import { conflicts, endingAt } from "../../../lib/base/term-history.ts";
import type { LogHistory } from "../../../lib/ports/log-comparison.ts";

/** A voter's response to a request for its history. It is undefined if the voter is silent. */
export type VoterResponse = LogHistory | undefined;

/** Checks whether a peer's log agrees with this member's, and reaches at least `index`. */
export function continuesLog(own: LogHistory, { terms }: Pick<LogHistory, "terms">, index: Index): boolean {
  return terms.lastIndex >= index && !conflicts(own.terms, own.commit, terms);
}

/** Checks whether a peer's log proves that it has this member's committed entries. A conflict may be too old to show. */
export function provesCommitted(own: LogHistory, peer: Pick<LogHistory, "terms">): boolean {
  return peer.terms.base.index <= own.commit && continuesLog(own, peer, own.commit);
}

/**
 * Checks whether the primary has lost entries that this member holds. A voter that merely lags proves nothing, and
 * neither does a minority with another history beside voters that may have the true one.
 */
export function hasPrimaryLostEntries(
  own: LogHistory,
  responses: ReadonlyMap<NodeId, VoterResponse>,
  lacksQuorum: (isSupporter: (id: NodeId) => boolean) => boolean,
): boolean {
  const voters = [...responses];
  // A committed entry is in the log of at least one voter.
  if (voters.every(([id, peer]) => peer?.memberId === id && peer.lastIndex < own.commit)) return true;
  const diverged = new Set(voters.filter(([, peer]) => hasCommittedConflict(own, peer)).map(([id]) => id));
  if (diverged.size === 0) return false;
  return voters.every(([id, peer]) => diverged.has(id) || peer === undefined) || lacksQuorum((id) => !diverged.has(id));
}

/** Entries that a peer has not committed may be those of a deposed leader. */
function hasCommittedConflict(own: LogHistory, peer: VoterResponse): boolean {
  if (!peer) return false;
  return conflicts(own.terms, own.commit, endingAt(peer.terms, Math.min(peer.commit, peer.terms.lastIndex)));
}
