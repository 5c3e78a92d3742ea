import { isStaleRemoval } from "../../cluster/is-stale-removal.ts";
import { memberJson, parseMemberContext } from "../../cluster/member-json.ts";
import type { ConfState } from "../../proto/raft-message.ts";
import type { SnapshotRow } from "../../snapshot/snapshot-file.ts";

/**
 * Corrects the members in a snapshot from etcd 3.5, as a conversion does. That release goes by its v2 store, so its
 * database may list a voter as a learner, or a current member as removed.
 */
export class MemberRowCorrector {
  readonly #confState: ConfState;
  readonly #memberKeys = new Set<string>();

  constructor(confState: ConfState) {
    this.#confState = confState;
  }

  /** Returns the row to import in a row's place. It must get the rows in the order of their buckets. */
  correct(row: SnapshotRow): SnapshotRow {
    if (row.bucket !== "members") return row;
    this.#memberKeys.add(Buffer.from(row.key).toString());
    const { member } = parseMemberContext(Buffer.from(row.value).toString());
    if (!member.isLearner || !this.#confState.voters.includes(member.id)) return row;
    return { ...row, value: Buffer.from(memberJson({ ...member, isLearner: false })) };
  }

  /** Checks whether a row lists a current member as removed. */
  isStale(row: SnapshotRow): boolean {
    return isStaleRemoval(row, this.#memberKeys);
  }
}
