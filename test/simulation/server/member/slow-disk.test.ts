import { expect, test } from "vitest";
import { FailingCluster, faults, longestMs, type CallResult } from "./failing-cluster.ts";
import type { SimulatedMember } from "./simulated-member.ts";

async function putAndGet(cluster: FailingCluster, member: SimulatedMember, times: number): Promise<CallResult[]> {
  const results: CallResult[] = [];
  for (let i = 0; i < times; i++) results.push(...(await cluster.finish([cluster.put(member), cluster.get(member)])));
  return results;
}

test.each(["leader", "follower"])("a %s with a slow disk responds at the speed of the others", async (role) => {
  const cluster = await FailingCluster.started(1);
  const member = role === "leader" ? cluster.leader : cluster.followers[0]!;
  member.process!.impairDisk({ lengthMs: 60_000, maxDelayMs: 150 });
  const results = await putAndGet(cluster, member, 100);
  expect(faults(results)).toEqual([]);
  expect(longestMs(results)).toBeLessThan(100);
});

test("without the feature gate, a member waits for its own disk", async () => {
  const cluster = await FailingCluster.started(1, { appliesBeforeSync: false });
  const member = cluster.followers[0]!;
  member.process!.impairDisk({ lengthMs: 500 });
  expect(longestMs(await putAndGet(cluster, member, 1))).toBeGreaterThan(490);
});

test("a member that loses power with applied entries that its WAL lacks starts again and catches up", async () => {
  const cluster = await FailingCluster.started(1);
  const member = cluster.followers[0]!;
  member.process!.impairDisk({ lengthMs: 60_000, sparesStore: true });
  await putAndGet(cluster, member, 10);
  expect(member.node!.machine.mvcc.currentRevision).toBe(11);
  // A flush of the store is due in this time.
  await cluster.advance(2000);
  member.cutPower();
  cluster.setLinks(member, false);
  member.start();
  await cluster.advanceUntil(() => member.node !== undefined);
  expect(member.node!.machine.mvcc.currentRevision).toBe(1);
  cluster.setLinks(member, true);
  await cluster.advanceUntil(() => member.node!.machine.mvcc.currentRevision === 11);
});

test.each([3, 4])("the store waits for a slow WAL even when a snapshot arrives (seed %i)", async (seed) => {
  const cluster = await FailingCluster.started(seed, { snapshotCount: 100, snapshotCatchUpEntries: 10 });
  const { leader } = cluster;
  const member = cluster.followers[0]!;
  await cluster.advance(1000);
  member.process!.impairDisk({ lengthMs: 60_000, maxDelayMs: 8000, sparesStore: true });
  await cluster.finish([cluster.put(leader)]);
  await cluster.advance(seed * 1000);
  for (let i = 0; i < 700; i++) await cluster.finish([cluster.put(leader)]);
  await cluster.advance(20_000);
  member.cutPower();
  member.start();
  await cluster.advanceUntil(() => member.node?.machine.mvcc.currentRevision === 702);
});

test.each(["disk", "WAL"])("a follower whose %s stalls holds a bounded log, and catches up", async (part) => {
  const cluster = await FailingCluster.started(1, { logBytes: 8 * 2 ** 20, maxRequestBytes: 2 ** 21 });
  const { leader } = cluster;
  const member = cluster.followers[0]!;
  const firstIndex = member.node!.lastEntry.index;
  member.process!.impairDisk({ lengthMs: 20_000, sparesStore: part === "WAL" });
  const put = { key: Uint8Array.of(1), value: new Uint8Array(2 ** 20) };
  for (let i = 0; i < 60; i++) await cluster.finish([leader.node!.propose({ put })]);
  expect(member.node!.lastEntry.index - firstIndex).toBeLessThanOrEqual(17);
  await cluster.advance(20_000);
  await cluster.advanceUntil(() => member.node!.machine.mvcc.currentRevision === 61);
});
