import { hexId, type Index, type NodeId } from "../../../lib/base/ids.ts";
import { decodeUtf8 } from "../../../lib/base/utf8-text.ts";
import { parseMemberContext } from "../../../state/cluster/member-json.ts";
import type { Member } from "../../../state/cluster/member.ts";
import { decodeConfChange } from "../../../lib/proto/raft-codec-confchange.ts";
import { ConfChangeType, type ConfState, type Entry } from "../../../lib/proto/raft-message.ts";
import { EMPTY_CONF_STATE } from "../bootstrap/first-start.ts";
import type { WalSurvey } from "../wal-survey.ts";
import { cannotConvert } from "./etcd-data-error.ts";
import type { EtcdDatabase } from "./etcd-database.ts";
import { readSnapFile, type EtcdFiles } from "./read-snap-file.ts";

/** Only the entries that add a new cluster's members have this term. */
const BOOTSTRAP_TERM = 1;
const RESTORE_ADVICE =
  'move the data to a new cluster with "etcdctl snapshot save" and "etcdutl snapshot restore" of etcd 3.5 or newer';

/** A member as Raft knows it. */
interface RaftMember {
  readonly isLearner: boolean;
  /** False if the log holds only the request to add it, which etcd may have rejected. */
  readonly isCertain: boolean;
}

/**
 * Checks whether a restore has made the directory, and etcd has applied nothing since. etcdctl 3.4 leaves the old
 * cluster's members and term in such a database.
 */
export function isJustRestored({ markers }: WalSurvey, { applied }: EtcdDatabase): boolean {
  return markers.some(({ index, term }) => index === applied.index && term === BOOTSTRAP_TERM);
}

/**
 * Returns the members at the database's position. Throws if the database and Raft's configuration have different ones:
 * etcd counts the votes of the latter, and Kvorum would count those of the former (etcd#20967).
 *
 * Some releases of 3.5 left a promoted learner as a learner in the database. That is corrected, as in etcd 3.6.
 */
export async function etcdMembers(
  files: EtcdFiles,
  survey: WalSurvey,
  database: EtcdDatabase,
): Promise<readonly Member[]> {
  const { applied, machine } = database;
  // Before the first entry, etcd may already have stored the members that the log is about to add.
  if (applied.index === 0) return [];
  const changes = survey.confChanges.filter(({ index }) => index <= applied.index);
  if (isJustRestored(survey, database) && changes.length === applied.index) return changes.map(addedMember);
  const stored = machine.membership.members;
  const start = await lastConfiguration(files, survey);
  if (!start) return stored;
  const later = changes.filter(({ index }) => index > start.index);
  const raft = raftMembers(start.confState, later);
  const extra = stored.filter(({ id }) => !raft.has(id)).map(({ id }) => id);
  if (extra.length > 0) throw cannotConvert(files.folder, extraMembersReason(extra));
  const { voters, learners } = applied.confState ?? EMPTY_CONF_STATE;
  const wasAdded = (id: NodeId): boolean => raft.get(id)?.isCertain === true || [...voters, ...learners].includes(id);
  const missing = [...raft.keys()].filter((id) => wasAdded(id) && !machine.membership.member(id));
  if (missing.length > 0) throw cannotConvert(files.folder, missingMembersReason(missing));
  return stored.map((member) => ({ ...member, isLearner: raft.get(member.id)?.isLearner === true }));
}

/** Returns the configuration of the last snapshot that has one. etcd 3.4 writes it only to the `.snap` file. */
async function lastConfiguration(
  files: EtcdFiles,
  { markers }: WalSurvey,
): Promise<{ readonly index: Index; readonly confState: ConfState } | undefined> {
  for (const marker of markers.toReversed()) {
    const { index } = marker;
    const confState =
      index === 0 ? EMPTY_CONF_STATE : (marker.confState ?? (await readSnapFile(files, marker))?.metadata.confState);
    if (confState) return { index, confState };
  }
  return undefined;
}

function raftMembers({ voters, learners }: ConfState, changes: readonly Entry[]): ReadonlyMap<NodeId, RaftMember> {
  const members = new Map<NodeId, RaftMember>();
  for (const id of [...voters, ...learners]) members.set(id, { isLearner: learners.includes(id), isCertain: true });
  for (const entry of changes) {
    const { type, nodeId, context } = decodeConfChange(entry.data);
    const known = members.get(nodeId);
    if (type === ConfChangeType.RemoveNode) members.delete(nodeId);
    else if (type === ConfChangeType.UpdateNode) continue;
    else if (parseMemberContext(decodeUtf8(context)).isPromote) {
      if (known) members.set(nodeId, { ...known, isLearner: false });
    } else if (!known) {
      const isLearner = type === ConfChangeType.AddLearnerNode;
      members.set(nodeId, { isLearner, isCertain: entry.term === BOOTSTRAP_TERM });
    }
  }
  return members;
}

function addedMember({ data }: Entry): Member {
  return parseMemberContext(decodeUtf8(decodeConfChange(data).context)).member;
}

/**
 * etcd 3.5 hides such members. etcd 3.6 lists them, and every member panics on the removal of one that its v2 store
 * lacks. The data does not show which of the two runs.
 */
function extraMembersReason(ids: readonly NodeId[]): string {
  return (
    `its database lists members that its log does not have (${ids.map(hexId).join(", ")}), as an old restore or ` +
    '--force-new-cluster leaves them. Do not run "etcdctl member remove" for them, which can crash every member. ' +
    "If the cluster runs etcd 3.5, restart every member with 3.5.26 or a later 3.5, which deletes them. " +
    `Otherwise ${RESTORE_ADVICE}`
  );
}

function missingMembersReason(ids: readonly NodeId[]): string {
  return (
    `its log has members that its database does not list (${ids.map(hexId).join(", ")}), as a restore by etcdctl 3.4 ` +
    `leaves them until they have started: start them with the etcd that the others run, or ${RESTORE_ADVICE}`
  );
}
