import { describe, expect, test } from "vitest";
import type { NodeId } from "../../../server/base/ids.ts";
import { LeavingLeader } from "../../../server/consensus/leaving-leader.ts";
import {
  ConfChangeTransition,
  ConfChangeType,
  type ConfState,
  type Entry,
} from "../../../server/proto/raft-message.ts";
import { entryOfConfChange } from "../../../server/raft/conf-change.ts";
import { bytes, RawNodeGroup } from "../raft/raw-node-group.ts";

/** Creates a Raft group that is configured like the server's: a removed leader steps down. */
function createGroup(confState: Partial<ConfState> & { readonly voters: readonly NodeId[] }): RawNodeGroup {
  const members = new RawNodeGroup(confState, { stepDownOnRemoval: true });
  const leaving = new Map([...members.nodes].map(([id, node]) => [id, new LeavingLeader(node)]));
  members.beforeApplied = (id) => leaving.get(id)?.transferIfLeaving();
  return members;
}

/** Returns a member's leader. No election timeout has passed, so any new leader is the result of a transfer. */
function leaderOf(members: RawNodeGroup, id: NodeId): NodeId {
  return members.node(id).basicStatus().leader;
}

describe("a leader that its joint configuration removes", () => {
  test("transfers leadership to a remaining voter, which then leaves the joint configuration", () => {
    const members = createGroup({ voters: [1n, 2n, 3n] });
    const leader = members.elect(1n);
    leader.proposeConfChange({
      transition: ConfChangeTransition.JointImplicit,
      changes: [{ type: ConfChangeType.RemoveNode, nodeId: 1n }],
      context: undefined,
    });
    members.settle();
    // A member that has not applied the change yet does not campaign, so the leader repeats the transfer request with a
    // heartbeat.
    members.tick(1n, 1);
    members.settle();
    expect(leaderOf(members, 2n)).toBe(2n);
    expect(members.node(2n).status().configuration).toMatchObject({ incoming: new Set([2n, 3n]), outgoing: new Set() });
  });

  test("transfers leadership even if it was elected after the joint configuration was entered", () => {
    const members = createGroup({ voters: [2n, 3n], votersOutgoing: [1n, 2n, 3n], autoLeave: true });
    members.elect(1n);
    expect(leaderOf(members, 3n)).toBe(2n);
    expect(members.node(3n).status().configuration.outgoing.size).toBe(0);
  });

  test("leaves the joint configuration itself if the transferee does not respond", () => {
    const members = createGroup({ voters: [2n, 3n, 4n], votersOutgoing: [1n, 2n, 3n], autoLeave: true });
    const { beforeApplied } = members;
    members.beforeApplied = (id) => {
      beforeApplied(id);
      const { leadTransferee } = members.node(1n).basicStatus();
      if (leadTransferee !== 0n) members.cutOff.add(leadTransferee);
    };
    const leader = members.elect(1n);
    expect(members.cutOff.size).toBe(1);
    expect(leader.status().configuration.outgoing.size).toBe(3);
    members.tick(1n, 10);
    leader.propose([bytes("the next entry")]);
    members.settle();
    expect(leader.status().configuration.outgoing.size).toBe(0);
  });
});

function removal(nodeId: NodeId): readonly Entry[] {
  return [entryOfConfChange({ id: 7n, type: ConfChangeType.RemoveNode, nodeId, context: undefined })];
}

describe("a leader that receives a change that would remove it", () => {
  test("transfers leadership to the most up-to-date voter before the change is proposed", () => {
    const members = createGroup({ voters: [1n, 2n, 3n] });
    const leader = members.elect(1n);
    members.cutOff.add(2n);
    leader.propose([bytes("a")]);
    members.settle();
    members.cutOff.clear();
    const leaving = new LeavingLeader(leader);
    expect(leaving.transferBeforeRemoval(removal(1n))).toBe(true);
    expect(leaving.transferBeforeRemoval(removal(1n))).toBe(true);
    members.settle();
    expect(leaderOf(members, 2n)).toBe(3n);
    expect(leaving.transferBeforeRemoval(removal(1n))).toBe(false);
  });

  test("accepts the change anyway if the transfer fails", () => {
    const members = createGroup({ voters: [1n, 2n, 3n] });
    const leaving = new LeavingLeader(members.elect(1n));
    members.cutOff.add(2n).add(3n);
    expect(leaving.transferBeforeRemoval(removal(1n))).toBe(true);
    members.tick(1n, 10);
    expect(members.node(1n).basicStatus()).toMatchObject({ role: "leader", leadTransferee: 0n });
    expect(leaving.transferBeforeRemoval(removal(1n))).toBe(false);
  });

  test.each([
    ["the change removes another member", [1n, 2n, 3n], removal(2n)],
    ["it is the only voter", [1n], removal(1n)],
    ["the proposal contains no membership change", [1n, 2n, 3n], []],
  ])("does not transfer leadership when %s", (_, voters, entries) => {
    const members = createGroup({ voters });
    expect(new LeavingLeader(members.elect(1n)).transferBeforeRemoval(entries)).toBe(false);
  });
});

test("a leader resigns only if there is a reachable voter to take over", () => {
  const members = createGroup({ voters: [1n, 2n, 3n] });
  const leaving = new LeavingLeader(members.elect(1n));
  expect(leaving.resign()).toBe(true);
  expect(leaving.resign()).toBe(false);
  members.settle();
  expect(leaderOf(members, 3n)).not.toBe(1n);
  expect(leaving.resign()).toBe(false);
  const alone = createGroup({ voters: [1n] });
  expect(new LeavingLeader(alone.elect(1n)).resign()).toBe(false);
});
