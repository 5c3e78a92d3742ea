import type { NodeId } from "#/server/lib/base/ids.ts";
import type { Member } from "#/server/state/cluster/member.ts";
import { Violation } from "./history.ts";

/**
 * Checks that once an addition, promotion or removal has been acknowledged, every later linearizable member list
 * reflects it.
 */
export class MemberListChecker {
  readonly #added = new Set<NodeId>();
  readonly #promoted = new Set<NodeId>();
  readonly #removalRequested = new Set<NodeId>();
  readonly #removed = new Set<NodeId>();

  recordAdded(id: NodeId): void {
    this.#added.add(id);
  }

  recordPromoted(id: NodeId): void {
    this.#promoted.add(id);
  }

  /** Records that a removal was requested, so the member may disappear from the list at any time. */
  recordRemovalRequest(id: NodeId): void {
    this.#removalRequested.add(id);
  }

  recordRemoved(id: NodeId): void {
    this.#removed.add(id);
  }

  /** Must be called when a member list is requested. Returns a function that checks the response. */
  beginRead(caller: string): (list: readonly Member[]) => void {
    const [added, promoted, removed] = [[...this.#added], [...this.#promoted], [...this.#removed]];
    return (list) => {
      const listed = new Map(list.map((member) => [member.id, member]));
      const missingId = added.find((id) => !listed.has(id) && !this.#removalRequested.has(id));
      const staleLearnerId = promoted.find((id) => listed.get(id)?.isLearner === true);
      const removedId = removed.find((id) => listed.has(id));
      const wrongId = missingId ?? staleLearnerId ?? removedId;
      if (wrongId === undefined) return;
      const problem =
        missingId === undefined ? (staleLearnerId === undefined ? "still has" : "has as a learner") : "lacks";
      throw new Violation(`${caller}: not linearizable: the list of members ${problem} ${wrongId.toString(16)}`);
    };
  }
}
