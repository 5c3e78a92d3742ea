import { NO_NODE, type NodeId, type Term } from "../../lib/base/ids.ts";
import { ConfChangeType, type Entry } from "../../lib/proto/raft-message.ts";
import { asConfChangeV2, confChangeOfEntry } from "../raft/conf-change.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { Status } from "../raft/status.ts";

/**
 * Transfers leadership before a membership change removes the leader.
 *
 * Raft leaves a joint configuration as soon as the leader has applied it. If that step removes the leader, the
 * remaining voters would have to wait for an election. Instead, the remaining voter with the longest log becomes the
 * leader first, and then leaves the joint configuration.
 */
export class LeavingLeader {
  readonly #raft: RawNode;
  /**
   * The term of the last transfer attempt. A leader that is being removed tries once per term. If the transfer fails,
   * the cluster falls back to an election.
   */
  #lastAttemptTerm: Term = 0;
  /** The voters that `resign` has chosen in that term. A voter declines if its own disk has stalled. */
  readonly #offered = new Set<NodeId>();

  constructor(raft: RawNode) {
    this.#raft = raft;
  }

  /**
   * Starts the transfer if the joint configuration removes this leader. Call it before Raft is notified of applied
   * entries, because Raft then leaves the joint configuration unless a transfer is in progress.
   */
  transferIfLeaving(): void {
    if (!this.#raft.isLeaderLeaving) return;
    const { term, configuration, progress, leadTransferee } = this.#raft.status();
    // Do not replace a transfer to a remaining voter, because two candidates would split the vote.
    if (term === this.#lastAttemptTerm || configuration.incoming.has(leadTransferee)) return;
    this.#transferToMostAdvanced(term, [...configuration.incoming], progress);
  }

  /**
   * Starts a transfer if the proposed entries remove this leader, and returns whether the entries must wait for the
   * next leader. An etcd member proposes such a removal without a joint configuration, which would leave the other
   * members waiting for an election.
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

  /**
   * Transfers leadership to another recently active voter, if this member is the leader. Returns whether a transfer was
   * started.
   */
  resign(): boolean {
    const { id, role, term, configuration, progress, leadTransferee } = this.#raft.status();
    const others = [...configuration.incoming].filter((voter) => voter !== id && progress.get(voter)?.isRecentlyActive);
    if (role !== "leader" || leadTransferee !== NO_NODE || others.length === 0) return false;
    if (term !== this.#lastAttemptTerm || others.every((voter) => this.#offered.has(voter))) this.#offered.clear();
    const untried = others.filter((voter) => !this.#offered.has(voter));
    this.#transferToMostAdvanced(term, untried, progress);
    this.#offered.add(this.#raft.basicStatus().leadTransferee);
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
