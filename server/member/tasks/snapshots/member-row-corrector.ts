import { isStaleRemoval } from "../../../state/cluster/is-stale-removal.ts";
import { memberJson, parseMemberContext } from "../../../state/cluster/member-json.ts";
import type { ConfState } from "../../../lib/proto/raft-message.ts";
import type { SnapshotRow } from "../../../storage/snapshot/snapshot-file.ts";
import { META } from "../../../storage/backend/buckets.ts";
import { parseConfState } from "../../../storage/backend/conf-state-json.ts";
import { equalBytes } from "../../../lib/base/bytes.ts";
import type { NodeId } from "../../../lib/base/ids.ts";

/**
 * Corrects the members in a snapshot from etcd 3.5, as a conversion does. That release goes by its v2 store, so its
 * database may list a voter as a learner, or a current member as removed.
 */
export class MemberRowCorrector {
  readonly #confState: ConfState;
  readonly #memberKeys = new Set<string>();
  readonly #voters: NodeId[] = [];
  readonly #learners: NodeId[] = [];
  #storedConfState: ConfState | undefined;

  constructor(confState: ConfState) {
    this.#confState = confState;
  }

  /** Returns the row to import in a row's place. It must get the rows in the order of their buckets. */
  correct(row: SnapshotRow): SnapshotRow {
    if (row.bucket === "meta" && equalBytes(row.key, META.confState)) this.#storedConfState = parseConfState(row.value);
    if (row.bucket !== "members") return row;
    this.#memberKeys.add(Buffer.from(row.key).toString());
    const { member } = parseMemberContext(Buffer.from(row.value).toString());
    const isVoter = !member.isLearner || this.#confState.voters.includes(member.id);
    (isVoter ? this.#voters : this.#learners).push(member.id);
    if (!member.isLearner || !isVoter) return row;
    return { ...row, value: Buffer.from(memberJson({ ...member, isLearner: false })) };
  }

  /** Checks whether the database has other members than the message. One of its two lists may be outdated, so both must differ. */
  get haveMembersChanged(): boolean {
    const listed = { voters: this.#voters, learners: this.#learners };
    return [listed, this.#storedConfState].every((state) => state && rolesOf(state) !== rolesOf(this.#confState));
  }

  /** Checks whether a row lists a current member as removed. */
  isStale(row: SnapshotRow): boolean {
    return isStaleRemoval(row, this.#memberKeys);
  }
}

function rolesOf({ voters, learners }: Pick<ConfState, "voters" | "learners">): string {
  return [voters, learners].map((ids) => ids.map(String).toSorted().join()).join(" ");
}
