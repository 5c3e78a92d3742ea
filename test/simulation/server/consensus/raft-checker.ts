import { assert } from "#/server/lib/base/assert.ts";
import type { Index, NodeId, Term } from "#/server/lib/base/ids.ts";
import type { Entry } from "#/server/lib/proto/raft-message.ts";

/** A member's log as seen from outside, including entries that have not been written yet. */
export interface VisibleLog {
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  term(index: Index): Term | undefined;
}

interface CommittedEntry {
  readonly term: Term;
  /**
   * The earliest term in which a member knew that the entry was committed. The entry was committed in this term or an
   * earlier one.
   */
  readonly knownInTerm: Term;
}

/** Records the actions of all members and throws at the first violation of Raft's guarantees (Raft thesis, 3.2). */
export class RaftChecker {
  readonly #leaders = new Map<Term, NodeId>();
  readonly #checkedTerms = new Set<Term>();
  readonly #entries = new Map<string, string>();
  readonly #committed = new Map<Index, CommittedEntry>();
  readonly #applied = new Map<Index, number>();
  #maxCommitted: Index = 0;

  /**
   * The highest index that any member has ever known to be committed. A linearizable read must see at least this index.
   */
  get maxCommitted(): Index {
    return this.#maxCommitted;
  }

  /** The number of terms in which a leader was elected. */
  get elections(): number {
    return this.#leaders.size;
  }

  /** Checks that each term has at most one leader. */
  checkElectionSafety(id: NodeId, term: Term): void {
    const other = this.#leaders.get(term);
    assert(other === undefined || other === id, `election safety: ${other} and ${id} lead in term ${term}`);
    if (other === undefined) this.#leaders.set(term, id);
  }

  /** Checks that a leader has every entry that was committed in earlier terms. The check runs once per term. */
  checkLeaderCompleteness(id: NodeId, term: Term, log: VisibleLog): void {
    if (this.#checkedTerms.has(term)) return;
    this.#checkedTerms.add(term);
    for (const [index, entry] of this.#committed) {
      if (entry.knownInTerm >= term || index < log.firstIndex) continue;
      assert(log.term(index) === entry.term, `leader completeness: ${id} leads in ${term} without ${index}`);
    }
  }

  /** Checks that entries with the same index and term have the same data and the same predecessor. */
  checkLogMatching(entry: Entry, previousTerm: Term): void {
    const key = `${entry.index}/${entry.term}`;
    const content = `${previousTerm}:${entry.type}:${entry.data?.join() ?? ""}`;
    const known = this.#entries.get(key);
    assert(known === undefined || known === content, `log matching at ${key}: ${known} and ${content}`);
    if (known === undefined) this.#entries.set(key, content);
  }

  /** Checks that no two members commit different entries at the same index. */
  checkCommitSafety(index: Index, term: Term, knownInTerm: Term): void {
    const known = this.#committed.get(index);
    assert(known === undefined || known.term === term, `commit safety at ${index}: terms ${known?.term} and ${term}`);
    if (known === undefined || known.knownInTerm > knownInTerm) this.#committed.set(index, { term, knownInTerm });
    this.#maxCommitted = Math.max(this.#maxCommitted, index);
  }

  /** Checks that all members have the same state after they apply the same index. */
  checkStateMachineSafety(index: Index, state: number): void {
    const known = this.#applied.get(index);
    assert(known === undefined || known === state, `state machine safety at ${index}`);
    if (known === undefined) this.#applied.set(index, state);
  }
}
