import { expect, test } from "vitest";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { bytes, RawNodeGroup } from "./raw-node-group.ts";

const answered = (group: RawNodeGroup) => group.readStates.get(1n)!.map(({ context }) => context);

test("the only incoming voter of a joint configuration confirms a read with the outgoing voters", () => {
  const group = new RawNodeGroup({ voters: [1n], votersOutgoing: [1n, 2n, 3n] });
  const leader = group.elect(1n);
  group.cutOff.add(1n);
  leader.readIndex(bytes("read"));
  group.settle();
  expect(answered(group)).toEqual([]);
  group.cutOff.clear();
  group.tick(1n, 1);
  group.settle();
  expect(answered(group)).toEqual([bytes("read")]);
});

test("a delayed heartbeat response confirms the reads that preceded its heartbeat, and no later one", () => {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] });
  const leader = group.elect(1n);
  group.isDropped = ({ type }) => type === MessageType.HeartbeatResp;
  leader.readIndex(bytes("earlier"));
  group.settle();
  const response = group.sent.findLast(({ type }) => type === MessageType.HeartbeatResp)!;
  leader.readIndex(bytes("later"));
  leader.step(response);
  group.settle();
  expect(answered(group)).toEqual([bytes("earlier")]);
});

test.each([
  ["a follower that forms a quorum with the leader", [1n, 2n, 3n], [], 2n, 0],
  ["a follower of five voters", [1n, 2n, 3n, 4n, 5n], [], 2n, 4],
  ["a learner", [1n, 3n, 4n], [2n], 2n, 3],
  ["the leader", [1n, 2n, 3n], [], 1n, 2],
  ["the learner of a sole voter", [1n], [2n], 2n, 0],
])("a read needs heartbeats unless its request proves the leadership: %s", (_, voters, learners, reader, count) => {
  const group = new RawNodeGroup({ voters, learners });
  group.elect(1n);
  group.node(reader).readIndex(bytes("read"));
  group.settle();
  expect(group.sent.filter(({ type }) => type === MessageType.Heartbeat)).toHaveLength(count);
  expect(group.readStates.get(reader)).toEqual([{ index: 2, context: bytes("read") }]);
});

test.each([
  ["commits in its term, and is then answered once", () => undefined, [bytes("read")]],
  ["loses its term, and is then dropped", (group) => (group.tick(1n, 20), group.settle(), group.elect(1n)), []],
])("a read waits until a new leader %s", (_, event, expected) => {
  const group = new RawNodeGroup({ voters: [1n, 2n] });
  group.isDropped = ({ type }) => type === MessageType.App || type === MessageType.Heartbeat;
  const leader = group.elect(1n);
  leader.readIndex(bytes("read"));
  event(group);
  group.isDropped = () => false;
  for (let i = 0; i < 2; i++) {
    expect(leader.propose([bytes("write")])).toBe("accepted");
    group.tick(1n, 1);
    group.settle();
  }
  expect(answered(group)).toEqual(expected);
});
