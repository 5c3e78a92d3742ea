import type { NodeId } from "#/server/lib/base/ids.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import { ConfChangeTransition, ConfChangeType } from "#/server/lib/proto/raft-message.ts";
import type { ConfChangeSingle } from "#/server/lib/proto/raft-message.ts";
import { leaveJointChange } from "#/server/consensus/raft/conf-change.ts";
import type { AnyConfChange } from "#/server/consensus/raft/conf-change.ts";
import { isJoint } from "#/server/consensus/raft/configuration.ts";
import type { Configuration } from "#/server/consensus/raft/configuration.ts";

/**
 * How disruptive the changes are. A "gentle" change keeps a majority of the previous voters. A "rough" change may
 * remove any of them.
 *
 * After rough changes, the simulation can check safety but not liveness. A configuration takes effect when it is
 * applied, not when it is appended. Every candidate may therefore still need the vote of a removed leader. If that
 * leader's log is longer, no member can be elected.
 */
export type ConfChangeMode = "gentle" | "rough";

const MIN_VOTERS = 2;
const types = [ConfChangeType.AddNode, ConfChangeType.RemoveNode, ConfChangeType.AddLearnerNode];
const transitions = Object.values(ConfChangeTransition);

/**
 * Returns a random configuration change of any kind and encoding that leaves enough voters. Returns undefined if this
 * attempt did not produce a suitable change.
 */
export function randomConfChange(
  configuration: Configuration,
  { ids, mode, random }: { readonly ids: readonly NodeId[]; readonly mode: ConfChangeMode; readonly random: Random },
): AnyConfChange | undefined {
  // Stay in a joint configuration for a while, so that faults occur during it.
  if (isJoint(configuration)) return random.below(3) === 0 ? leaveJointChange : undefined;
  const changes =
    random.below(2) === 0 ? randomVoterReplacement(configuration, ids, random) : randomSingleChanges(ids, random);
  if (changes.length === 0) return undefined;
  const newVoters = votersAfter(configuration, changes);
  const retainedCount = [...configuration.incoming].filter((id) => newVoters.has(id)).length;
  if (newVoters.size < MIN_VOTERS) return undefined;
  if (mode === "gentle" && retainedCount * 2 <= configuration.incoming.size) return undefined;
  if (changes.length === 1 && random.below(2) === 0) return { id: 0n, ...changes[0]!, context: undefined };
  return { transition: transitions[random.below(transitions.length)]!, changes, context: undefined };
}

function randomSingleChanges(ids: readonly NodeId[], random: Random): ConfChangeSingle[] {
  return Array.from({ length: 1 + random.below(3) }, () => {
    return { type: types[random.below(types.length)]!, nodeId: ids[random.below(ids.length)]! };
  });
}

/**
 * Returns changes that switch to a random set of voters in one step. The old and new majorities may have no member in
 * common.
 */
function randomVoterReplacement(
  { incoming }: Configuration,
  ids: readonly NodeId[],
  random: Random,
): ConfChangeSingle[] {
  const desired = ids.map((nodeId) => ({ nodeId, isVoter: random.below(2) === 0 }));
  return desired
    .filter(({ nodeId, isVoter }) => isVoter !== incoming.has(nodeId))
    .map(({ nodeId, isVoter }) => ({ type: isVoter ? ConfChangeType.AddNode : ConfChangeType.RemoveNode, nodeId }));
}

function votersAfter({ incoming }: Configuration, changes: readonly ConfChangeSingle[]): ReadonlySet<NodeId> {
  const voters = new Set(incoming);
  for (const { type, nodeId } of changes) {
    if (type === ConfChangeType.AddNode) voters.add(nodeId);
    else voters.delete(nodeId);
  }
  return voters;
}
