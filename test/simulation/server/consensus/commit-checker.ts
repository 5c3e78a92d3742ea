import { assert, must } from "#/server/lib/base/assert.ts";
import type { Index, NodeId, Term } from "#/server/lib/base/ids.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import type { ConfState } from "#/server/lib/proto/raft-message.ts";
import type { BasicStatus } from "#/server/consensus/raft/status.ts";
import type { Storage } from "#/server/consensus/raft/storage.ts";

/**
 * Looks at the disks at the moment when a member is the first to commit an entry. It therefore finds a premature commit
 * even if no later crash loses the entry.
 */
export class CommitChecker {
  readonly #disks = new Map<NodeId, Storage>();
  /** The latest configuration of each term's leader. A follower's own configuration may be older. */
  readonly #configurations = new Map<Term, ConfState>();
  readonly #mayCommitEarly: (data: Uint8Array) => boolean;
  #committed: Index;
  #earlyCommits = 0;

  constructor(committed: Index, mayCommitEarly: (data: Uint8Array) => boolean) {
    this.#committed = committed;
    this.#mayCommitEarly = mayCommitEarly;
  }

  /** How often a follower was the first to commit. */
  get earlyCommits(): number {
    return this.#earlyCommits;
  }

  addDisk(id: NodeId, disk: Storage): void {
    this.#disks.set(id, disk);
  }

  /** Call it after every input to a member. */
  check({ id, role, term, commit }: BasicStatus, confState: ConfState): void {
    if (role === "leader") this.#configurations.set(term, confState);
    if (commit <= this.#committed) return;
    this.#checkQuorum(commit, term);
    if (role !== "leader") this.#checkEarlyCommit(id, commit);
    this.#committed = commit;
  }

  /**
   * The entry must have the term in which it is committed (Raft thesis 3.6.2). A disk counts only if it also holds that
   * term, because an older leader could otherwise replace the entry.
   */
  #checkQuorum(index: Index, term: Term): void {
    const { voters, votersOutgoing } = must(this.#configurations.get(term), "a term with a commit has a leader");
    for (const group of [voters, votersOutgoing]) {
      const holders = group.filter((id) => {
        const disk = must(this.#disks.get(id));
        return disk.term(index) === term && disk.initialState().hardState.term >= term;
      });
      assert(
        group.length === 0 || holders.length * 2 > group.length,
        `durable commits: ${index}/${term} is on the disks of [${holders.join()}] out of [${group.join()}]`,
      );
    }
  }

  #checkEarlyCommit(id: NodeId, commit: Index): void {
    this.#earlyCommits++;
    const disk = must(this.#disks.get(id));
    for (const { index, type, data } of must(disk.entries(this.#committed + 1, commit + 1, Infinity))) {
      const isAllowed = type === EntryType.Normal && (data === undefined || this.#mayCommitEarly(data));
      assert(isAllowed, `early commits: ${id} commits ${index}, which the leader must commit first`);
    }
  }
}
