import { assert } from "../../lib/base/assert.ts";
import { ConfChangeType } from "../../lib/proto/raft-message.ts";
import type { ConfChangeSingle, ConfState } from "../../lib/proto/raft-message.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import { simpleChange, enterJoint } from "./conf-changer.ts";
import type { ChangeResult, Members, NewMemberOptions } from "./conf-changer.ts";
import { emptyConfiguration } from "./configuration.ts";

/** Rebuilds the members from a stored ConfState, by applying the same kinds of changes as a running cluster would. */
export function restoreMembers(state: ConfState, options: NewMemberOptions): Members {
  const add = (ids: readonly NodeId[]) => singleChanges(ConfChangeType.AddNode, ids);
  const addLearners = (ids: readonly NodeId[]) => singleChanges(ConfChangeType.AddLearnerNode, ids);
  const incoming = [...add(state.voters), ...addLearners(state.learners), ...addLearners(state.learnersNext)];
  const empty: Members = { configuration: emptyConfiguration, progress: new Map() };
  if (state.votersOutgoing.length === 0) return applySimpleChanges(empty, incoming, options);

  const outgoing = applySimpleChanges(empty, add(state.votersOutgoing), options);
  const removals = singleChanges(ConfChangeType.RemoveNode, state.votersOutgoing);
  const { autoLeave } = state;
  return unwrapMembers(enterJoint(outgoing, [...removals, ...incoming], { ...options, autoLeave }));
}

function singleChanges(type: ConfChangeType, ids: readonly NodeId[]): ConfChangeSingle[] {
  return ids.map((nodeId) => ({ type, nodeId }));
}

function applySimpleChanges(start: Members, changes: readonly ConfChangeSingle[], options: NewMemberOptions): Members {
  return changes.reduce((members, change) => unwrapMembers(simpleChange(members, [change], options)), start);
}

function unwrapMembers(result: ChangeResult): Members {
  assert("members" in result, "a stored configuration can be restored");
  return result.members;
}
