import { expect, test } from "vitest";
import { MessageType } from "../../../server/proto/raft-message.ts";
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
