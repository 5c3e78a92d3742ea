import type { NodeId } from "../../lib/base/ids.ts";
import type { ConfState } from "../../lib/proto/raft-message.ts";
import type { JointConfig } from "./quorum-joint.ts";
import { sortedIds } from "./sorted-ids.ts";

/**
 * The members of the Raft group and their roles. A member is a voter (incoming or outgoing) or a learner, never both. A
 * voter that a joint change demotes therefore stays in `learnersNext` until the joint configuration is left.
 */
export interface Configuration extends JointConfig {
  readonly learners: ReadonlySet<NodeId>;
  readonly learnersNext: ReadonlySet<NodeId>;
  /** Whether the leader automatically leaves the joint configuration as soon as it has applied it. */
  readonly autoLeave: boolean;
}

/** The initial configuration of a member that has neither a log nor a snapshot. */
export const emptyConfiguration: Configuration = {
  incoming: new Set(),
  outgoing: new Set(),
  learners: new Set(),
  learnersNext: new Set(),
  autoLeave: false,
};

/** Checks whether the configuration is joint, so that decisions need a majority of both voter sets. */
export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.size > 0;
}

/** Converts a configuration to a ConfState, which is the form that is stored in snapshots and in the backend. */
export function confStateOf(configuration: Configuration): ConfState {
  return {
    voters: sortedIds(configuration.incoming),
    votersOutgoing: sortedIds(configuration.outgoing),
    learners: sortedIds(configuration.learners),
    learnersNext: sortedIds(configuration.learnersNext),
    autoLeave: configuration.autoLeave,
  };
}

/** Checks whether two ConfStates describe the same configuration, ignoring the order of IDs. */
export function areConfStatesEquivalent(a: ConfState, b: ConfState): boolean {
  return (
    hasSameIds(a.voters, b.voters) &&
    hasSameIds(a.votersOutgoing, b.votersOutgoing) &&
    hasSameIds(a.learners, b.learners) &&
    hasSameIds(a.learnersNext, b.learnersNext) &&
    a.autoLeave === b.autoLeave
  );
}

function hasSameIds(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && sortedIds(a).join() === sortedIds(b).join();
}
