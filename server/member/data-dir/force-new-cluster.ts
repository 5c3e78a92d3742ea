import { hexId, type Index, type NodeId } from "../../lib/base/ids.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import { parseMemberContext, type MemberContext } from "../../state/cluster/member-json.ts";
import {
  ConfChangeType,
  EntryType,
  type ConfChangeV2,
  type ConfState,
  type Entry,
} from "../../lib/proto/raft-message.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { PeerAddress } from "../../lib/ports/network.ts";
import {
  asConfChangeV2,
  confChangeOfEntry,
  entryOfConfChange,
  isLeaveJoint,
  jointTransitionOf,
  leaveJointChange,
} from "../../consensus/raft/conf-change.ts";
import type { EntryId } from "../../consensus/raft/log.ts";
import type { Wal } from "../../storage/wal/wal.ts";
import { BootstrapError } from "./bootstrap/bootstrap.ts";
import type { RecoveredLog } from "../../lib/ports/log.ts";

export interface ForceOptions {
  readonly selfId: NodeId;
  readonly wal: Pick<Wal, "append">;
  readonly log: RecoveredLog;
  readonly logger: Logger;
  /** The members according to the store. */
  readonly members: readonly PeerAddress[];
  /**
   * Called before anything is written, with the members that would be removed and the last entry that is kept. It
   * rejects if the operation is unsafe.
   */
  readonly check: (others: readonly PeerAddress[], lastKeptEntry: EntryId) => Promise<void>;
}

/**
 * Implements --force-new-cluster by appending the removal of all other members to the log as committed entries. They
 * are applied like any other change once the member runs. Rejects with a BootstrapError if the member is not a voter.
 */
export async function forceNewCluster(options: ForceOptions): Promise<RecoveredLog> {
  const { selfId, wal, log, logger } = options;
  const commit = lastKeptIndex(log);
  const committed = log.entries.filter(({ index }) => index <= commit);
  const members = membersAfter(
    log.confState,
    options.members,
    committed.filter(({ index }) => index > log.appliedIndex),
  );
  if (!members.voters.has(selfId)) throw new BootstrapError(notVoterMessage(selfId));
  const others = [...members.ids].filter((id) => id !== selfId);
  const changes: readonly Entry[] = [
    ...(members.isJoint ? [entryOfConfChange(leaveJointChange)] : []),
    ...others.map((nodeId) =>
      entryOfConfChange({ id: 0n, type: ConfChangeType.RemoveNode, nodeId, context: undefined }),
    ),
  ];
  if (changes.length === 0) return log;
  await options.check(
    [...members.addresses.values()].filter(({ id }) => id !== selfId),
    { index: commit, term: (committed.at(-1) ?? log.snapshot)?.term ?? 0 },
  );
  const { term } = log.hardState;
  const entries = changes.map((entry, position) => ({ ...entry, term, index: commit + 1 + position }));
  const hardState = { ...log.hardState, commit: commit + entries.length };
  await wal.append({ entries, hardState, sync: true });
  logger.warn("forcing a new cluster with this member as its only member", {
    "local-member-id": hexId(selfId),
    "commit-index": hardState.commit,
    "removed-member-ids": others.map(hexId),
    "discarded-entries": log.entries.length - committed.length,
  });
  return { ...log, entries: [...committed, ...entries], hardState };
}

/**
 * Returns the index of the last entry to keep. Unlike etcd, it keeps entries beyond the known commit index, because the
 * leader may have acknowledged them before this member learned of the commit. Only a membership change that may be
 * uncommitted is dropped, with all later entries.
 */
function lastKeptIndex({ hardState, appliedIndex, entries }: RecoveredLog): Index {
  const commit = Math.max(hardState.commit, appliedIndex);
  const change = entries.find(({ index, type }) => index > commit && type !== EntryType.Normal);
  return change ? change.index - 1 : Math.max(commit, entries.at(-1)?.index ?? 0);
}

interface EffectiveMembers {
  /** The addresses of the members that no entry has removed. */
  readonly addresses: ReadonlyMap<NodeId, PeerAddress>;
  /** All IDs that may be members. The removal of an ID that is not a member is skipped when it is applied. */
  readonly ids: ReadonlySet<NodeId>;
  readonly voters: ReadonlySet<NodeId>;
  readonly isJoint: boolean;
}

function membersAfter(
  confState: ConfState | undefined,
  storedMembers: readonly PeerAddress[],
  unappliedEntries: readonly Entry[],
): EffectiveMembers {
  const { voters = [], votersOutgoing = [], learners = [], learnersNext = [] } = confState ?? {};
  const ids = new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext]);
  const voterIds = new Set(voters);
  const addresses = new Map(storedMembers.map((member) => [member.id, member]));
  let isJoint = votersOutgoing.length > 0;
  for (const entry of unappliedEntries) {
    const decoded = confChangeOfEntry(entry);
    if (decoded === undefined) continue;
    const change = asConfChangeV2(decoded);
    if (hasNoEffect(change, voterIds)) continue;
    if (isLeaveJoint(change)) isJoint = false;
    else if (jointTransitionOf(change) !== "none") isJoint = true;
    const { member } = parseChangeContext(change);
    if (member.peerUrls.length > 0) addresses.set(member.id, member);
    for (const { type, nodeId } of change.changes) {
      if (type === ConfChangeType.RemoveNode) addresses.delete(nodeId);
      ids.add(nodeId);
      if (type === ConfChangeType.AddNode) voterIds.add(nodeId);
      else if (type !== ConfChangeType.UpdateNode) voterIds.delete(nodeId);
    }
  }
  ids.delete(0n);
  return { addresses, ids, voters: voterIds, isJoint };
}

/**
 * Checks whether a change will be rejected when it is applied (`cluster/conf-change-plan`). Only two rules are
 * considered: the voters must be those that the change expects (`among`), and the change must not remove all voters.
 */
function hasNoEffect(change: ConfChangeV2, voters: ReadonlySet<NodeId>): boolean {
  const { changes } = change;
  const { among } = parseChangeContext(change);
  if (among && (among.length !== voters.size || !among.every((id) => voters.has(id)))) return true;
  const isRemoved = (id: NodeId): boolean =>
    changes.some(({ type, nodeId }) => type === ConfChangeType.RemoveNode && nodeId === id);
  const isRemovalOnly = changes.length > 0 && changes.every(({ type }) => type === ConfChangeType.RemoveNode);
  return isRemovalOnly && voters.size > 0 && [...voters].every(isRemoved);
}

function parseChangeContext({ context }: ConfChangeV2): MemberContext {
  return parseMemberContext(context && context.length > 0 ? decodeUtf8(context) : "{}");
}

function notVoterMessage(selfId: NodeId): string {
  return (
    `--force-new-cluster: member ${hexId(selfId)} is not a voter (it is a learner, or was removed or demoted). Use the ` +
    "flag on a voting member. If none is left, make a new cluster from this member's store and WAL " +
    '("etcdutl snapshot restore DATA-DIR --data-dir NEW --name NAME --initial-cluster NAME=PEER-URL ' +
    "--initial-advertise-peer-urls PEER-URL --initial-cluster-token NEW-TOKEN --bump-revision 1000000000 " +
    '--mark-compacted"), and start the member on NEW without the flag'
  );
}
