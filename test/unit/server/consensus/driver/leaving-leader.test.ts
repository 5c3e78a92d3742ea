import { describe, expect, test } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { LeavingLeader } from "#/server/consensus/driver/leaving-leader.ts";
import { ConfChangeTransition, ConfChangeType, type ConfState, type Entry } from "#/server/lib/proto/raft-message.ts";
import { entryOfConfChange } from "#/server/consensus/raft/conf-change.ts";
import { bytes, RawNodeGroup } from "../raft/raw-node-group.ts";

/** Creates a Raft group that is configured like the server's: a removed leader steps down. */
function createGroup(confState: Partial<ConfState> & { readonly voters: readonly NodeId[] }): RawNodeGroup {
  const group = new RawNodeGroup(confState, { stepDownOnRemoval: true });
  const leavingLeaders = new Map([...group.nodes].map(([id, node]) => [id, new LeavingLeader(node)]));
  group.beforeApplied = (id) => leavingLeaders.get(id)?.transferIfLeaving();
  return group;
}

/** Returns a member's leader. No election timeout has passed, so any new leader is the result of a transfer. */
function leaderOf(group: RawNodeGroup, id: NodeId): NodeId {
  return group.node(id).basicStatus().leader;
}

describe("a leader that is removed by a joint configuration change", () => {
  test("transfers leadership to a remaining voter, which then leaves the joint configuration", () => {
    const group = createGroup({ voters: [1n, 2n, 3n] });
    const leader = group.elect(1n);
    leader.proposeConfChange({
      transition: ConfChangeTransition.JointImplicit,
      changes: [{ type: ConfChangeType.RemoveNode, nodeId: 1n }],
      context: undefined,
    });
    group.settle();
    // A member that has not applied the change yet does not campaign, so the leader repeats the transfer request with a
    // heartbeat.
    group.tick(1n, 1);
    group.settle();
    expect(leaderOf(group, 2n)).toBe(2n);
    expect(group.node(2n).status().configuration).toMatchObject({ incoming: new Set([2n, 3n]), outgoing: new Set() });
  });

  test("transfers leadership even if it was elected after the joint configuration was entered", () => {
    const group = createGroup({ voters: [2n, 3n], votersOutgoing: [1n, 2n, 3n], autoLeave: true });
    group.elect(1n);
    expect(leaderOf(group, 3n)).toBe(2n);
    expect(group.node(3n).status().configuration.outgoing.size).toBe(0);
  });

  test("leaves the joint configuration itself if the transferee does not respond", () => {
    const group = createGroup({ voters: [2n, 3n, 4n], votersOutgoing: [1n, 2n, 3n], autoLeave: true });
    const { beforeApplied } = group;
    group.beforeApplied = (id) => {
      beforeApplied(id);
      const { leadTransferee } = group.node(1n).basicStatus();
      if (leadTransferee !== 0n) group.cutOff.add(leadTransferee);
    };
    const leader = group.elect(1n);
    expect(group.cutOff.size).toBe(1);
    expect(leader.status().configuration.outgoing.size).toBe(3);
    group.tick(1n, 10);
    leader.propose([bytes("the next entry")]);
    group.settle();
    expect(leader.status().configuration.outgoing.size).toBe(0);
  });
});

function removal(nodeId: NodeId): readonly Entry[] {
  return [entryOfConfChange({ id: 7n, type: ConfChangeType.RemoveNode, nodeId, context: undefined })];
}

describe("a leader that receives a change that would remove it", () => {
  test("transfers leadership to the most up-to-date voter before the change is proposed", () => {
    const group = createGroup({ voters: [1n, 2n, 3n] });
    const leader = group.elect(1n);
    group.cutOff.add(2n);
    leader.propose([bytes("a")]);
    group.settle();
    group.cutOff.clear();
    const leavingLeader = new LeavingLeader(leader);
    expect(leavingLeader.transferBeforeRemoval(removal(1n))).toBe(true);
    expect(leavingLeader.transferBeforeRemoval(removal(1n))).toBe(true);
    group.settle();
    expect(leaderOf(group, 2n)).toBe(3n);
    expect(leavingLeader.transferBeforeRemoval(removal(1n))).toBe(false);
  });

  test("accepts the change anyway if the transfer fails", () => {
    const group = createGroup({ voters: [1n, 2n, 3n] });
    const leavingLeader = new LeavingLeader(group.elect(1n));
    group.cutOff.add(2n).add(3n);
    expect(leavingLeader.transferBeforeRemoval(removal(1n))).toBe(true);
    group.tick(1n, 10);
    expect(group.node(1n).basicStatus()).toMatchObject({ role: "leader", leadTransferee: 0n });
    expect(leavingLeader.transferBeforeRemoval(removal(1n))).toBe(false);
  });

  test.each([
    ["the change removes another member", [1n, 2n, 3n], removal(2n)],
    ["it is the only voter", [1n], removal(1n)],
    ["the proposal contains no membership change", [1n, 2n, 3n], []],
  ])("does not transfer leadership when %s", (_, voters, entries) => {
    const group = createGroup({ voters });
    expect(new LeavingLeader(group.elect(1n)).transferBeforeRemoval(entries)).toBe(false);
  });
});

test("a leader resigns only if there is a reachable voter to take over", () => {
  const group = createGroup({ voters: [1n, 2n, 3n] });
  const leavingLeader = new LeavingLeader(group.elect(1n));
  expect(leavingLeader.resign()).toBe(true);
  expect(leavingLeader.resign()).toBe(false);
  group.settle();
  expect(leaderOf(group, 3n)).not.toBe(1n);
  expect(leavingLeader.resign()).toBe(false);
  const singleVoterGroup = createGroup({ voters: [1n] });
  expect(new LeavingLeader(singleVoterGroup.elect(1n)).resign()).toBe(false);
});

test("a leader that resigns again tries each other voter in turn", () => {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] }, { checkQuorum: false });
  const leader = group.elect(1n);
  const leavingLeader = new LeavingLeader(leader);
  const targets = Array.from({ length: 3 }, () => {
    leavingLeader.resign();
    const { leadTransferee } = leader.status();
    group.tick(1n, 10);
    return leadTransferee;
  });
  expect(targets).toEqual([2n, 3n, 2n]);
});
