import { NO_NODE, type NodeId, type Term } from "../base/ids.ts";
import { ConfChangeType, type Entry } from "../proto/raft-message.ts";
import { asConfChangeV2, confChangeOfEntry } from "../raft/conf-change.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { Status } from "../raft/status.ts";

/**
 * Raft leaves a joint configuration as soon as its leader has applied it. If that leaves the leader itself out, those who stay
 * would have to wait for an election. So it hands over first: whoever is furthest along of them leads on and leaves.
 */
export class LeavingLeader {
  readonly #raft: RawNode;
  /** Once a term: if it fails, an election has to do. */
  #lastAttemptTerm: Term = 0;

  constructor(raft: RawNode) {
    this.#raft = raft;
  }

  /** To be called before raft hears that entries are applied: then it leaves, unless leadership is being handed over. */
  transferIfLeaving(): void {
    if (!this.#raft.isLeaderLeaving) return;
    const { term, configuration, progress, leadTransferee } = this.#raft.status();
    // Two candidates would split the votes.
    if (term === this.#lastAttemptTerm || configuration.incoming.has(leadTransferee)) return;
    this.#transferToMostAdvanced(term, [...configuration.incoming], progress);
  }

  /**
   * Whether entries have to wait because they remove this leader: then it hands over, and they go to the next one. A member
   * that is etcd asks for such a change without a joint configuration, and the others would wait for an election.
   */
  transferBeforeRemoval(entries: readonly Entry[]): boolean {
    const removed = entries.flatMap(removedIds);
    if (removed.length === 0) return false;
    const { id, role, term, configuration, progress, leadTransferee } = this.#raft.status();
    if (role !== "leader" || !removed.includes(id)) return false;
    if (leadTransferee !== NO_NODE) return true;
    const remaining = [...configuration.incoming].filter((voter) => !removed.includes(voter));
    if (term === this.#lastAttemptTerm || remaining.length === 0) return false;
    this.#transferToMostAdvanced(term, remaining, progress);
    return true;
  }

  /** Hands over to another voter for any other reason, if this member leads. */
  resign(): boolean {
    const { id, role, term, configuration, progress, leadTransferee } = this.#raft.status();
    const others = [...configuration.incoming].filter((voter) => voter !== id && progress.get(voter)?.isRecentlyActive);
    if (role !== "leader" || leadTransferee !== NO_NODE || others.length === 0) return false;
    this.#transferToMostAdvanced(term, others, progress);
    return true;
  }

  #transferToMostAdvanced(term: Term, candidates: readonly NodeId[], progress: Status["progress"]): void {
    this.#lastAttemptTerm = term;
    const [mostAdvanced] = candidates
      .map((id) => ({ id, match: progress.get(id)?.match ?? 0 }))
      .toSorted((a, b) => b.match - a.match);
    if (mostAdvanced) this.#raft.transferLeader(mostAdvanced.id);
  }
}

function removedIds(entry: Entry): readonly NodeId[] {
  const change = confChangeOfEntry(entry);
  if (!change) return [];
  const removals = asConfChangeV2(change).changes.filter(({ type }) => type === ConfChangeType.RemoveNode);
  return removals.map(({ nodeId }) => nodeId);
}
