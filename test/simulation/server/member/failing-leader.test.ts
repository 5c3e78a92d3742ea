import { describe, expect, test } from "vitest";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { FailingCluster, faults, longestMs } from "./failing-cluster.ts";

const SEEDS = [1, 2, 3, 4, 5];

const callFollowers = (cluster: FailingCluster) =>
  cluster.followers.flatMap((member) => [cluster.put(member), cluster.get(member)]);

describe.each(SEEDS)("with seed %i", (seed) => {
  test("calls that were on their way to a vanished leader succeed, and each write is applied once", async () => {
    const cluster = await FailingCluster.started(seed);
    const { leader, followers } = cluster;
    const calls = callFollowers(cluster);
    leader.cutPower();
    expect(faults(await cluster.finish(calls))).toEqual([]);
    await cluster.advance(8000);
    expect(followers.map(({ node }) => node!.stats.consensus.repeatedProposals)).toEqual([1, 1]);
    expect(followers.map(({ node }) => node!.machine.mvcc.currentRevision)).toEqual([3, 3]);
  });

  test("the followers of a killed leader serve again within three heartbeats", async () => {
    const cluster = await FailingCluster.started(seed);
    cluster.leader.kill();
    const results = await cluster.finish(callFollowers(cluster));
    expect(faults(results)).toEqual([]);
    expect(longestMs(results)).toBeLessThan(300);
  });
});

test.each([{ hasFastElection: false }, { preVote: false }])(
  "with %o, the followers of a killed leader wait for the election timeout",
  async (config) => {
    const cluster = await FailingCluster.started(1, config);
    cluster.leader.kill();
    const results = await cluster.finish(callFollowers(cluster));
    expect(faults(results)).toEqual([]);
    expect(longestMs(results)).toBeGreaterThan(800);
  },
);

test("a member that is about to exit as removed does not campaign when its leader is killed", async () => {
  const cluster = await FailingCluster.started(1);
  // The member with the lowest ID would campaign first.
  const [removed, other] = cluster.followers.map(({ node }) => node!.selfId).toSorted((a, b) => (a < b ? -1 : 1));
  const candidates = new Set<bigint>();
  cluster.network.isDropped = ({ type, from }) => {
    if (type === MessageType.PreVote) candidates.add(from);
    return false;
  };
  for (const reporter of [other, cluster.leader.node!.selfId]) cluster.network.reportRemoval(removed, reporter);
  cluster.leader.kill();
  await cluster.advance(500);
  expect([...candidates]).toEqual([other]);
});
