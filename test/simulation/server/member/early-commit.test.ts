import { expect, test } from "vitest";
import type { NodeConfig } from "#/server/member/assembly/node-options.ts";
import type { Command } from "#/server/member/tasks/command.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { FailingCluster, faults, longestMs } from "./failing-cluster.ts";

const ROUND_TRIP_MS = 100;
const CONTEXT = { isCancelled: false };
const GRANT = { leaseGrant: { ID: 1n, TTL: 60n } };

/** Starts three distant members. `write` goes through a follower. */
async function setUp(config: Partial<NodeConfig> = {}) {
  const cluster = await FailingCluster.started(1, config);
  cluster.network.extraLatencyMs = ROUND_TRIP_MS / 2;
  const follower = cluster.followers[0]!;
  const write = (command: Command) => cluster.runToCompletion(follower.node!.propose(command, undefined, CONTEXT));
  return { cluster, follower, leader: cluster.leader.node!, write };
}

test.each([
  [1, true],
  [2, false],
])("a write through a follower takes %i round trips if EarlyCommit is %s", async (roundTrips, hasEarlyCommit) => {
  const { cluster, follower } = await setUp({ hasEarlyCommit });
  for (let i = 0; i < 10; i++) {
    const results = await cluster.finish([cluster.put(follower)]);
    expect([faults(results), Math.floor(longestMs(results) / ROUND_TRIP_MS)]).toEqual([[], roundTrips]);
  }
});

test("a read on the leader sees a write that only the followers have committed", async () => {
  const { cluster, leader, write } = await setUp();
  const { revision } = await write({ put: { key: bytes("k") } });
  expect(leader.machine.mvcc.currentRevision).toBe(revision - 1);
  await cluster.finish([cluster.get(cluster.leader)]);
  expect(leader.machine.mvcc.currentRevision).toBe(revision);
});

test.each([false, true])(
  "the leader sees a grant, an attached key and a revocation at once (FastLeaseKeepAlive is %s)",
  async (hasFastKeepAlive) => {
    const { cluster, leader, write } = await setUp({ hasFastKeepAlive });
    await write(GRANT);
    expect(leader.machine.lessor.lookup(1n)).toBeUndefined();
    expect(await cluster.runToCompletion(leader.leases.renew(1n, CONTEXT))).toBe(60);
    await write({ put: { key: bytes("k"), lease: 1n } });
    expect((await cluster.runToCompletion(leader.leases.timeToLive(1n, true, CONTEXT))).keys).toHaveLength(1);
    await write({ leaseRevoke: { ID: 1n } });
    const renewal = cluster.runToCompletion(leader.leases.renew(1n, CONTEXT));
    await expect(renewal).rejects.toMatchObject({ fault: "lease-not-found" });
  },
);

test("the leader has a change of the roles before a follower responds to it", async () => {
  const { follower, leader, write } = await setUp();
  const { revision } = leader.machine.auth;
  await write({ authRoleAdd: { name: "reader" } });
  expect([leader, follower.node!].map(({ machine }) => machine.auth.revision)).toEqual([revision + 1, revision + 1]);
});

test("a follower that is ahead of the leader raises no CORRUPT alarm", async () => {
  const { write } = await setUp({ corruptCheckMs: 70 });
  for (let i = 0; i < 30; i++) expect((await write({ put: { key: bytes("k") } })).fault).toBeUndefined();
});

test("a read does not wait for announced entries that an idle new leader has replaced", async () => {
  const { cluster, follower } = await setUp();
  const { leader } = cluster;
  cluster.network.isDropped = ({ from, entries }) => from === leader.id && entries.some(({ index }) => index > 0);
  for (let i = 0; i < 20; i++) void cluster.put(leader);
  await cluster.advance(ROUND_TRIP_MS);
  const read = cluster.get(follower);
  await cluster.advance(2 * ROUND_TRIP_MS);
  leader.kill();
  const results = await cluster.finish([read]);
  expect(faults(results)).toEqual([]);
  expect(longestMs(results)).toBeGreaterThan(2 * ROUND_TRIP_MS);
  expect(follower.node!.machine.mvcc.currentRevision).toBe(1);
});

test("a write that only a follower has committed survives a power failure and the loss of that follower", async () => {
  const { cluster, follower, write } = await setUp();
  const other = cluster.followers[1]!;
  cluster.setLinks(other, false);
  const { revision } = await write({ put: { key: bytes("k") } });
  for (const member of cluster.members) member.cutPower();
  cluster.setLinks(other, true);
  for (const member of cluster.members) if (member !== follower) member.start();
  await cluster.advanceUntil(() => other.node?.machine.mvcc.currentRevision === revision);
});
