import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { Compare_CompareTarget as CompareTarget } from "#/server/lib/proto/gen/rpc_pb.js";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { withUnreadableRecords } from "#/test/support/storage/unreadable-records.ts";
import { FailingCluster } from "./failing-cluster.ts";

/** Starts three members. It collects their handlers for peers, and the address changes that reach their transports. */
async function observedCluster() {
  const cluster = new FailingCluster(3, seededRandom(1), { preVote: true });
  const [handlers, updates] = [new Map(), []];
  const connect = cluster.network.connect.bind(cluster.network);
  cluster.network.connect = (listener, peers) => {
    handlers.set(listener.handlers.selfId, listener.handlers);
    const updatePeer = ({ id, peerUrls }) => updates.push({ on: listener.handlers.selfId, id, peerUrls });
    return { ...connect(listener, peers), updatePeer };
  };
  await cluster.start();
  await cluster.advance(500);
  return { cluster, handlers, updates };
}

test("a member's new peer URLs reach every member list, and the transports of the other members", async () => {
  const { cluster, updates } = await observedCluster();
  const [moved, other] = cluster.followers;
  const peerUrls = ["http://a:2380", moved.peerUrl];
  await cluster.runToCompletion(other.node.members.update(moved.id, peerUrls.toReversed(), INTERNAL_CONTEXT));
  expect(other.node.machine.membership.member(moved.id).peerUrls).toEqual(peerUrls);
  await cluster.advance(500);
  for (const { node } of cluster.members)
    expect(node.machine.membership.member(moved.id)).toMatchObject({ name: moved.name, peerUrls, isLearner: false });
  expect(new Set(updates)).toEqual(
    new Set([cluster.leader, other].map(({ id }) => ({ on: id, id: moved.id, peerUrls }))),
  );
  await expect(
    cluster.runToCompletion(other.node.members.update(99n, ["http://b:2380"], INTERNAL_CONTEXT)),
  ).rejects.toMatchObject({ fault: "member-not-found" });
});

test("a leader ignores a second request for its leadership until the first transfer has timed out", async () => {
  const { cluster } = await observedCluster();
  const { leader, followers, network } = cluster;
  const invited = [];
  network.isDropped = ({ type, to }) => type === MessageType.TimeoutNow && invited.push(to) > 0;
  for (const [{ id }, waitMs] of [
    [followers[0], 10],
    [followers[1], 1500],
  ]) {
    network.inject({ type: MessageType.TransferLeader, from: id, to: leader.id });
    await cluster.advance(waitMs);
  }
  expect(new Set(invited)).toEqual(new Set([followers[0].id]));
  network.inject({ type: MessageType.TransferLeader, from: followers[1].id, to: leader.id });
  await cluster.advance(10);
  expect(invited.at(-1)).toBe(followers[1].id);
});

test("a member takes a record that it cannot read from a peer, and needs no snapshot", async () => {
  const { cluster } = await observedCluster();
  // The value is too large for the value cache.
  const [key, value] = [bytes("k"), new Uint8Array(5000).fill(1)];
  await cluster.write({ put: { key, value } });
  await cluster.advance(3000);
  const { replica } = cluster.followers[0].node;
  replica.store = withUnreadableRecords(replica.store, [2]);
  const compare = [{ key, target: CompareTarget.VALUE, targetUnion: { case: "value", value } }];
  await cluster.write({ txn: { compare, success: [{ request: { case: "requestPut", value: { key } } }] } });
  await cluster.advance(500);
  expect([replica.machine.mvcc.currentRevision, cluster.network.snapshots]).toEqual([3, 0]);
});

test.each([
  ["data, at the second peer", true, 2],
  ["no data, at the first peer", false, 1],
])("a member exits if peers began with other data: with %s", async (_, hasData, peerCount) => {
  const { cluster, handlers } = await observedCluster();
  if (hasData) await cluster.write({ put: { key: bytes("k") } });
  const [member, ...peers] = cluster.members;
  for (const peer of peers.slice(0, peerCount)) {
    expect(member.isAlive).toBe(true);
    handlers.get(member.id).onDataMismatch(peer.id, "origin");
  }
  await expect(cluster.advance(200)).rejects.toMatchObject({
    name: "DivergedHistoryError",
    message: expect.stringContaining("Restore the same snapshot with the same options on each member"),
  });
});
