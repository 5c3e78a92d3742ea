import { create } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { WatchRequestSchema, type WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { FailingCluster } from "./failing-cluster.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import { GO_CLIENT, openStream } from "./stream-client.ts";

/** Opens a stream. Its `fault` is set when it ends. */
function open(member: SimulatedMember, name: Parameters<typeof openStream>[1], metadata = GO_CLIENT) {
  const responses: WatchResponse[] = [];
  const stream = openStream(member, name, (response) => responses.push(response), metadata);
  const opened = { ...stream, responses, fault: undefined as string | undefined };
  void stream.ended.then((fault) => (opened.fault = fault));
  return opened;
}

/** Opens one stream with a watcher for each key. `progress` lists the empty responses, as the key and the revision. */
function watch(member: SimulatedMember, keys: readonly string[], metadata = GO_CLIENT, startRevision = 0n) {
  const stream = open(member, "Watch", metadata);
  for (const key of keys) {
    const value = { key: bytes(key), startRevision };
    stream.send(create(WatchRequestSchema, { requestUnion: { case: "createRequest", value } }));
  }
  const progress = () =>
    stream.responses
      .filter(({ created, events }) => !created && events.length === 0)
      .map(({ watchId, header }) => `${keys[Number(watchId)]} ${header!.revision}`);
  return Object.assign(stream, { progress });
}

async function putTimes(cluster: FailingCluster, count: number): Promise<void> {
  await cluster.advance(10);
  for (let put = 0; put < count; put++) await cluster.finish([cluster.put(cluster.leader)]);
  await cluster.advance(50);
}

describe.each([1, 2, 3])("with seed %i", (seed) => {
  test.each(["leader", "follower"])("a %s's cut of 990 ms, which TCP prolongs, moves no stream", async (role) => {
    const cluster = await FailingCluster.started(seed);
    const member = role === "leader" ? cluster.leader : cluster.followers[0]!;
    const streams = cluster.members.flatMap((one) => [watch(one, ["quiet"]), open(one, "LeaseKeepAlive")]);
    await putTimes(cluster, 3);
    for (const { peerUrl } of cluster.members) cluster.network.interrupt(member.peerUrl, peerUrl, 990);
    await cluster.advance(6000);
    expect(streams.flatMap(({ fault }) => fault ?? [])).toEqual([]);
    expect(streams.flatMap(({ responses }) => responses)).toHaveLength(3);
  });

  test("a leader that a short cut has deposed moves no stream while the votes are split", async () => {
    const cluster = await FailingCluster.started(seed);
    const { leader, network } = cluster;
    const stream = watch(leader, ["quiet"]);
    network.isDropped = ({ type }) => type === MessageType.VoteResp;
    // Whether one cut deposes the leader depends on the members' random timeouts.
    for (let cuts = 0; cuts < 10 && leader.node!.leadership.isLeader; cuts++) {
      for (const { peerUrl } of cluster.members) network.interrupt(leader.peerUrl, peerUrl, 990);
      await cluster.advance(6000);
    }
    expect([leader.node!.leadership.leader, stream.fault]).toEqual([0n, undefined]);
  });

  test("a leader of five that has stepped down learns that the others have no leader either", async () => {
    const cluster = new FailingCluster(5, seededRandom(seed), { preVote: true });
    await cluster.start();
    await cluster.advance(1000);
    const { leader, network } = cluster;
    network.isDropped = ({ type }) => type === MessageType.PreVote;
    cluster.setLinks(leader, false);
    await cluster.advanceUntil(() => !leader.node!.leadership.isLeader);
    cluster.setLinks(leader, true);
    await cluster.advance(3000);
    expect([leader.node!.leadership.leader, leader.node!.impairment.cause]).toEqual([0n, undefined]);
  });

  test("streams move after two election timeouts of silence, and only a quiet watcher gets its place", async () => {
    const cluster = await FailingCluster.started(seed);
    const member = cluster.followers[0]!;
    const [stream, keepAlive] = [watch(member, ["quiet", "k"]), open(member, "LeaseKeepAlive")];
    const future = watch(member, ["quiet"], GO_CLIENT, 100n);
    await putTimes(cluster, 3);
    cluster.setLinks(member, false);
    await cluster.advance(1750);
    expect([stream.fault, keepAlive.fault, stream.progress()]).toEqual([undefined, undefined, []]);
    await cluster.advance(400);
    expect([stream.fault, keepAlive.fault, stream.progress()]).toEqual(["impaired", "impaired", ["quiet 4"]]);
    expect([future.fault, future.progress()]).toEqual(["impaired", []]);
  });

  test.each([
    [1850, undefined],
    [2200, "impaired"],
  ])("a WAL that stalls for %i ms ends a watch with: %s", async (lengthMs, fault) => {
    const cluster = await FailingCluster.started(seed);
    const stream = watch(cluster.followers[0]!, ["quiet"]);
    cluster.followers[0]!.process!.impairDisk({ lengthMs });
    await putTimes(cluster, 3);
    await cluster.advance(3000);
    expect(stream.fault).toBe(fault);
  });
});

test("a watcher that opens on a member that is cut off gets its history before it is moved", async () => {
  const cluster = await FailingCluster.started(1);
  const member = cluster.followers[0]!;
  await putTimes(cluster, 3);
  cluster.setLinks(member, false);
  await cluster.advance(2500);
  const stream = watch(member, ["quiet", "k"], GO_CLIENT, 1n);
  await cluster.advance(300);
  expect([stream.fault, stream.progress()]).toEqual(["impaired", ["quiet 4"]]);
  expect(stream.responses.flatMap(({ events }) => events)).toHaveLength(3);
});

test.each([
  [GO_CLIENT, 3n, ["quiet 4"]],
  [GO_CLIENT, 1n, []],
  [{}, 3n, []],
])(
  "a stopping member gives the client %j, after a compaction at %i, the places %j",
  async (metadata, revision, places) => {
    const cluster = await FailingCluster.started(1);
    const member = cluster.followers[0]!;
    const stream = watch(member, ["quiet", "k"], metadata);
    await putTimes(cluster, 3);
    await cluster.write({ compaction: { revision } }, cluster.members.indexOf(member));
    member.node!.impairment.endStreams();
    await cluster.advance(10);
    expect([stream.fault, stream.progress()]).toEqual(["stopped", places]);
  },
);

test("if the other members have exited, a stream that requires a leader ends with etcd's error, and another stays", async () => {
  const cluster = await FailingCluster.started(1);
  const member = cluster.followers[0]!;
  const metadata = { ...GO_CLIENT, hasleader: "true" };
  const streams = [watch(member, ["k"], metadata), open(member, "LeaseKeepAlive", metadata), watch(member, ["k"])];
  for (const other of cluster.members) if (other !== member) other.kill();
  await cluster.advance(6700);
  expect(streams.map(({ fault }) => fault)).toEqual(["no-leader", "no-leader", undefined]);
});

test.each([
  ["the leader", 1750, 2200],
  ["both peers", 6700, 7300],
])(
  "a firewall that refuses a follower's connections to %s moves its streams between %i and %i ms",
  async (peers, fromMs, toMs) => {
    const cluster = await FailingCluster.started(1);
    const [member, other] = cluster.followers;
    const refusing = peers === "the leader" ? [cluster.leader] : [cluster.leader, other!];
    const stream = watch(member!, ["k"]);
    cluster.setLinks(member!, false, refusing);
    for (const { peerUrl } of refusing) cluster.network.refuse(member!.peerUrl, peerUrl);
    await cluster.advance(fromMs);
    expect(stream.fault).toBeUndefined();
    await cluster.advance(toMs - fromMs);
    expect(stream.fault).toBe("impaired");
  },
);

test.each([1, 2, 3])(
  "if three of five members have exited, the leader and its follower give etcd's error (seed %i)",
  async (seed) => {
    const cluster = new FailingCluster(5, seededRandom(seed), { preVote: true });
    await cluster.start();
    await cluster.advance(1000 + seed * 300);
    const [follower, ...others] = cluster.followers;
    const streams = [cluster.leader, follower!].map((member) =>
      watch(member, ["k"], { ...GO_CLIENT, hasleader: "true" }),
    );
    for (const other of others) other.kill();
    await cluster.advance(10_000);
    expect(streams.map(({ fault }) => fault)).toEqual(["no-leader", "no-leader"]);
  },
);

test("a member whose disk has stalled still serves a watcher's history", async () => {
  const cluster = await FailingCluster.started(1);
  const member = cluster.followers[0]!;
  await putTimes(cluster, 3);
  member.process!.impairDisk({ lengthMs: 20_000 });
  await putTimes(cluster, 1);
  const stream = watch(member, ["k"], GO_CLIENT, 1n);
  await cluster.advance(100);
  expect(stream.responses.flatMap(({ events }) => events)).toHaveLength(4);
});

test("streams move again after the members that had exited have returned", async () => {
  const cluster = await FailingCluster.started(1);
  const [member, other] = cluster.followers;
  other!.kill();
  await cluster.advance(500);
  other!.start();
  await cluster.advance(2000);
  const stream = watch(member!, ["k"]);
  cluster.setLinks(member!, false);
  await cluster.advance(2500);
  expect(stream.fault).toBe("impaired");
});

test("of two members, neither moves its streams when their link is cut", async () => {
  const cluster = new FailingCluster(2, seededRandom(1), { preVote: true });
  await cluster.start();
  const streams = cluster.members.map((member) => watch(member, ["k"]));
  cluster.setLinks(cluster.leader, false);
  await cluster.advance(8000);
  expect(streams.map(({ fault }) => fault)).toEqual([undefined, undefined]);
});

test("a member whose WAL has stalled refuses a snapshot", async () => {
  const cluster = await FailingCluster.started(1);
  const member = cluster.followers[0]!;
  member.process!.impairDisk({ lengthMs: 20_000 });
  await putTimes(cluster, 3);
  const early = open(member, "Snapshot");
  await cluster.advance(2200);
  const late = open(member, "Snapshot");
  await cluster.advance(100);
  expect([early.fault, late.fault]).toEqual(["impaired", "impaired"]);
});
