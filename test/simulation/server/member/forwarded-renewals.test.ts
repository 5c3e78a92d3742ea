import { expect, test } from "vitest";
import type { LeaseKeepAliveResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { FailingCluster } from "./failing-cluster.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import { openStream } from "./stream-client.ts";

const idsFrom = (first: number, count: number) => Array.from({ length: count }, (_, i) => BigInt(first + i));

async function grant(cluster: FailingCluster, ids: readonly bigint[], TTL = 10n): Promise<void> {
  const node = cluster.leader.node!;
  const grants = ids.map((ID) => node.propose({ leaseGrant: { ID, TTL } }, undefined, { isCancelled: false }));
  await cluster.runToCompletion(Promise.all(grants));
}

/** Opens a keep-alive stream, and records its responses. */
function keepAlive(cluster: FailingCluster, member: SimulatedMember) {
  const responses: { id: bigint; ttl: bigint; atMs: number }[] = [];
  const stream = openStream(member, "LeaseKeepAlive", ({ ID, TTL }: LeaseKeepAliveResponse) => {
    responses.push({ id: ID, ttl: TTL, atMs: cluster.time.nowMs });
  });
  return { responses, renew: (ids: readonly bigint[]) => ids.forEach((ID) => stream.send({ ID })) };
}

test("5,000 leases on 100 streams of a follower take a few calls, and outlive the leader", async () => {
  const cluster = await FailingCluster.started(1);
  await grant(cluster, idsFrom(1, 5000));
  const { leader, network } = cluster;
  const follower = cluster.followers[0]!;
  const clients = Array.from({ length: 100 }, (_, i) => ({
    ...keepAlive(cluster, follower),
    ids: idsFrom(1 + 50 * i, 50),
  }));
  const renewAll = async (): Promise<void> => {
    for (const { renew, ids } of clients) renew(ids);
    await cluster.advance(3300);
  };
  await renewAll();
  expect(network.renewalCalls.single).toBe(0);
  expect(network.renewalCalls.batch).toBeLessThan(10);
  leader.process!.pause(60_000);
  for (let round = 1; round < 5; round++) await renewAll();
  for (const { responses, ids } of clients)
    expect(responses.map(({ id, ttl }) => `${id} ${ttl}`).join()).toBe(
      Array(5)
        .fill(ids.map((id) => `${id} 10`))
        .join(),
    );
  expect(follower.node!.machine.lessor.leaseCount).toBe(5000);
});

test("a stream has many renewals under way across a slow link", async () => {
  const cluster = await FailingCluster.started(1);
  await grant(cluster, idsFrom(1, 1000));
  cluster.network.extraLatencyMs = 20;
  const { renew, responses } = keepAlive(cluster, cluster.followers[0]!);
  renew(idsFrom(1, 1000));
  await cluster.advance(100);
  expect(responses.map(({ id }) => id)).toEqual(idsFrom(1, 1000));
});

test("an unknown lease delays no other stream, and keeps its place in its own", async () => {
  const cluster = await FailingCluster.started(1);
  await grant(cluster, [1n, 2n]);
  await cluster.advance(600);
  const [own, other] = [keepAlive(cluster, cluster.followers[0]!), keepAlive(cluster, cluster.followers[0]!)];
  // The leader gets no read index, so it cannot rule out the unknown lease.
  cluster.network.isDropped = ({ to }) => to === cluster.leader.id;
  own.renew([99n, 1n]);
  other.renew([2n]);
  await cluster.advance(100);
  expect([own.responses.length, other.responses.length]).toEqual([0, 1]);
  cluster.network.isDropped = () => false;
  await cluster.advance(1000);
  expect(own.responses).toMatchObject([
    { id: 99n, ttl: 0n },
    { id: 1n, ttl: 10n },
  ]);
});

test("a leader that runs etcd gets etcd's call, and its successor gets batches", async () => {
  const cluster = await FailingCluster.started(1);
  const ids = idsFrom(1, 100);
  await grant(cluster, ids);
  const { leader, network, followers } = cluster;
  network.etcdUrls.add(leader.peerUrl);
  const { renew, responses } = keepAlive(cluster, followers[0]!);
  for (let round = 0; round < 2; round++) {
    renew(ids);
    await cluster.advance(500);
  }
  expect(network.renewalCalls).toEqual({ batch: 1, single: 200 });
  await cluster.runToCompletion(leader.node!.transferLeader(followers[1]!.id!));
  await cluster.advance(100);
  renew(ids);
  await cluster.advance(500);
  expect(network.renewalCalls).toEqual({ batch: 2, single: 200 });
  expect(responses.filter(({ ttl }) => ttl === 10n)).toHaveLength(300);
});

test("a renewal that arrives while a batch is in flight lasts for its whole TTL", async () => {
  const cluster = await FailingCluster.started(1);
  await cluster.advance(2500);
  await grant(cluster, [7n], 3n);
  const { leases, machine } = cluster.leader.node!;
  const renewBatch = leases.renewBatchAsLeader.bind(leases);
  leases.renewBatchAsLeader = async (ids, context) => {
    const results = await renewBatch(ids, context);
    await cluster.time.sleep(1500);
    return results;
  };
  const { renew, responses } = keepAlive(cluster, cluster.followers[0]!);
  renew([7n]);
  await cluster.advance(1200);
  const sentMs = cluster.time.nowMs;
  renew([7n]);
  await cluster.advanceUntil(() => machine.lessor.lookup(7n) === undefined);
  expect(responses.map(({ ttl }) => ttl)).toEqual([3n, 3n]);
  expect(cluster.time.nowMs - sentMs).toBeGreaterThan(3000 / 1.03);
});
