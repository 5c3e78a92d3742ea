import { describe, expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { FailingCluster, faults } from "./failing-cluster.ts";

const GRANT = { leaseGrant: { ID: 7n, TTL: 3n } };

/** Lets each member run for 100 ms in every 400, out of step. */
function throttle({ members, time }: FailingCluster, lengthMs: number): void {
  for (const [index, { process }] of members.entries())
    for (let atMs = index * 130; atMs < lengthMs; atMs += 400) time.after(atMs, () => process!.pause(300));
}

describe.each([1, 2, 3])("under a CPU limit, with seed %i", (seed) => {
  test("no call fails", async () => {
    const cluster = await FailingCluster.started(seed);
    throttle(cluster, 20_000);
    const calls = [];
    for (let round = 0; round < 20; round++) {
      await cluster.advance(250);
      for (const member of cluster.members)
        calls.push(member.process!.waitUntilRunning().then(() => cluster.put(member)));
    }
    expect(faults(await cluster.finish(calls))).toEqual([]);
  });

  test("a lease that is not renewed expires on time", async () => {
    const cluster = await FailingCluster.started(seed);
    await cluster.advance(2000);
    await cluster.write(GRANT);
    throttle(cluster, 20_000);
    await cluster.advance(5000);
    expect(cluster.leader.node!.machine.lessor.lookup(7n)).toBeUndefined();
  });
});

test.each([900, 1100, 1900, 2100, 6000])(
  "of two members, the follower's write outlasts a leader's pause of %i ms",
  async (lengthMs) => {
    const cluster = new FailingCluster(2, seededRandom(1), { preVote: true });
    await cluster.start();
    await cluster.advance(1000);
    cluster.leader.process!.pause(lengthMs);
    expect(faults(await cluster.finish([cluster.put(cluster.followers[0]!)]))).toEqual([]);
  },
);

test.each([
  ["pause for 900 ms", 850, ({ process }) => process.pause(900)],
  ["have stalled disks", 4000, ({ process }) => process.impairDisk({ lengthMs: 5000 })],
])("while all followers %s, the leader renews leases at once", async (_, lengthMs, inject) => {
  const cluster = await FailingCluster.started(1);
  const { leader } = cluster;
  await cluster.write(GRANT);
  await cluster.advance(990);
  cluster.followers.forEach(inject);
  void cluster.put(leader);
  for (const endMs = cluster.time.nowMs + lengthMs; cluster.time.nowMs < endMs; await cluster.advance(40)) {
    const sentMs = cluster.time.nowMs;
    await cluster.runToCompletion(leader.node!.leases.renew(7n, { isCancelled: false }));
    expect(cluster.time.nowMs - sentMs).toBeLessThan(5);
  }
});
