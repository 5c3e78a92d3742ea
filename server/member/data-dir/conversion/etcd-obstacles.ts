import type { StateMachine } from "../../../state/apply/state-machine.ts";
import { hexId } from "../../../lib/base/ids.ts";
import { decodeUtf8 } from "../../../lib/base/utf8-text.ts";
import { parseMemberContext } from "../../../state/cluster/member-json.ts";
import { isKvorumOnlyEntry } from "../../../lib/proto/kvorum-only.ts";
import { decodeConfChange } from "../../../lib/proto/raft-codec-confchange.ts";
import { EntryType, type Entry } from "../../../lib/proto/raft-message.ts";
import type { ShortLog } from "../../../storage/wal/log-tail.ts";

const CATCH_UP_ADVICE =
  "start the member with Kvorum, wait until it has caught up and the change is complete, stop it, and convert again";

/** Returns why etcd cannot continue from a member's state and log, with the remedy. Undefined if it can. */
export function findEtcdObstacle(
  machine: StateMachine,
  { snapshot: { confState }, entries }: ShortLog,
): string | undefined {
  const { members } = machine.membership;
  if (machine.failedEntries.divergedAt !== undefined)
    return "its data has diverged from the cluster's: remove the member, and add an etcd with an empty data directory";
  const standby = members.filter(({ isStandby }) => isStandby).map(({ id }) => hexId(id));
  if (standby.length > 0) {
    return (
      `the cluster has a standby, which etcd does not support: remove its members (${standby.join(", ")}) while ` +
      "this member runs Kvorum, and convert again"
    );
  }
  if (confState && confState.votersOutgoing.length > 0)
    return `the cluster is in a joint configuration, which etcd cannot leave: ${CATCH_UP_ADVICE}`;
  const successor = members.find(({ isLearner, replaces }) => isLearner && replaces !== undefined);
  if (successor) {
    return (
      `the learner ${hexId(successor.id)} is about to replace a voter, which etcd cannot do: promote or remove that ` +
      "learner while this member runs Kvorum, and convert again"
    );
  }
  const entry = entries.find((candidate) => isKvorumOnlyEntry(candidate) || addsSuccessor(candidate));
  return (
    entry &&
    `entry ${String(entry.index)} is a membership change that etcd cannot apply, and the member does not know yet ` +
      `whether it is committed: ${CATCH_UP_ADVICE}`
  );
}

/** A learner that replaces a voter may share its peer URLs, and etcd would then reject what the others accept. */
function addsSuccessor({ type, data }: Entry): boolean {
  const context = type === EntryType.ConfChange ? decodeUtf8(decodeConfChange(data).context) : "";
  return context !== "" && parseMemberContext(context).member.replaces !== undefined;
}
