import type { NodeId } from "../../../lib/base/ids.ts";
import { isLandmark, withLandmark, type TermHistory } from "../../../lib/base/term-history.ts";
import type { LogHistory } from "../../../lib/ports/log-comparison.ts";
import type { RawNode } from "../../raft/raw-node.ts";

/** Describes a member's whole log, given the history of its applied entries. */
export function logHistory(
  memberId: NodeId,
  raft: Pick<RawNode, "commit" | "lastEntryId" | "termAt" | "entryAt">,
  applied: TermHistory,
): LogHistory {
  let terms = applied;
  let index = applied.lastIndex + 1;
  // The entries are gone while a snapshot is being installed.
  for (let term = raft.termAt(index); term !== undefined; term = raft.termAt(++index)) {
    if (!isLandmark(terms, index, term)) continue;
    const entry = raft.entryAt(index);
    if (!entry) break;
    terms = withLandmark(terms, entry);
  }
  return {
    memberId,
    terms: { ...terms, lastIndex: index - 1 },
    commit: raft.commit,
    lastIndex: raft.lastEntryId.index,
  };
}
