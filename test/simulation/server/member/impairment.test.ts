import { describe, expect, test } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import { FailingCluster, faults, longestMs } from "./failing-cluster.ts";

/** The context of a client that tries another member. */
const FOLLOWING = { isCancelled: false, redirection: { refuse: () => new DomainError("not-submitted") } };

const causes = ({ members }: FailingCluster) => members.flatMap(({ node }) => node?.impairment.cause ?? []);

/** Advances the time, with a write through the leader every 50 ms. Returns the causes that any member has had. */
async function causesDuring(cluster: FailingCluster, ms: number): Promise<string[]> {
  const seen = new Set<string>();
  for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 50) {
    const leader = cluster.members.find(({ node }) => node?.leadership.isLeader);
    if (leader) void cluster.put(leader);
    await cluster.advance(50);
    for (const cause of causes(cluster)) seen.add(cause);
  }
  return [...seen];
}

describe.each([1, 2, 3])("with seed %i", (seed) => {
  test.each([
    ["a leader that loses its peers", "no-quorum", true, false],
    ["a follower that loses its peers", "no-leader", false, false],
    ["a follower that loses only the leader", "no-leader", false, true],
  ])("%s refuses the calls that it has not submitted, and recovers", async (_, cause, isLeader, keepsFollower) => {
    const cluster = await FailingCluster.started(seed);
    const { leader, followers } = cluster;
    const member = isLeader ? leader : followers[0]!;
    cluster.setLinks(member, false, keepsFollower ? [leader] : cluster.members);
    const earlyRead = cluster.get(member, FOLLOWING);
    await cluster.advance(350);
    const patientWrite = cluster.put(member);
    const results = await cluster.finish([earlyRead, cluster.put(member, FOLLOWING)]);
    expect(faults(results)).toEqual(["not-submitted", "not-submitted"]);
    expect(longestMs(results)).toBeLessThan(650);
    expect(causes(cluster)).toEqual([cause]);
    await cluster.advance(3000);
    expect(causes(cluster)).toEqual(["no-leader"]);
    cluster.setLinks(member, true);
    expect(faults(await cluster.finish([patientWrite]))).toEqual([]);
    await cluster.advance(200);
    expect(causes(cluster)).toEqual([]);
    expect(member.node!.machine.mvcc.currentRevision).toBe(2);
  });

  test("a write that was on its way when the link failed is not refused", async () => {
    const cluster = await FailingCluster.started(seed);
    const member = cluster.followers[0]!;
    cluster.network.setLink(cluster.leader.peerUrl, member.peerUrl, false);
    expect(faults(await cluster.finish([cluster.put(member, FOLLOWING)]))).toEqual(["timeout-leader-fail"]);
    expect(cluster.leader.node!.machine.mvcc.currentRevision).toBe(2);
  });

  test("an ordinary election impairs no member", async () => {
    const cluster = await FailingCluster.started(seed);
    cluster.leader.cutPower();
    expect(await causesDuring(cluster, 5000)).toEqual([]);
  });

  test("a pause of a follower impairs no member", async () => {
    const cluster = await FailingCluster.started(seed);
    cluster.followers[0]!.process!.pause(3000);
    expect(await causesDuring(cluster, 5000)).toEqual([]);
  });

  test.each(["leader", "follower"])(
    "a %s whose WAL stalls is impaired, and its calls in flight succeed",
    async (role) => {
      const cluster = await FailingCluster.started(seed);
      const member = role === "leader" ? cluster.leader : cluster.followers[0]!;
      member.process!.impairDisk({ lengthMs: 6000 });
      const calls = [];
      while (causes(cluster).length === 0) {
        calls.push(cluster.put(member, FOLLOWING));
        await cluster.advance(20);
      }
      expect(calls.length * 20).toBeLessThan(1200);
      expect(faults(await cluster.finish(calls)).filter((fault) => fault !== "not-submitted")).toEqual([]);
      expect(await causesDuring(cluster, 1000)).toEqual(["wal-stalled"]);
      expect(cluster.leader).not.toBe(member);
      await cluster.advance(5000);
      expect(causes(cluster)).toEqual([]);
    },
  );

  test("a member whose WAL stalls is impaired even if it has missed a change of leader", async () => {
    const cluster = await FailingCluster.started(seed);
    const { leader } = cluster;
    leader.process!.impairDisk({ lengthMs: 60_000 });
    cluster.setLinks(leader, false);
    await cluster.advance(4000);
    await cluster.finish([cluster.put(cluster.leader)]);
    cluster.setLinks(leader, true);
    await causesDuring(cluster, 2000);
    expect(causes(cluster)).toEqual(["wal-stalled"]);
  });

  test("if all WALs stall, the leader stays and reads are served", async () => {
    const cluster = await FailingCluster.started(seed);
    const { term } = cluster.leader.node!.raftStatus;
    for (const { process } of cluster.members) process!.impairDisk({ lengthMs: 20_000 });
    expect(await causesDuring(cluster, 10_000)).toEqual([]);
    expect(faults(await cluster.finish(cluster.members.map((member) => cluster.get(member, FOLLOWING))))).toEqual([]);
    expect(cluster.leader.node!.raftStatus.term).toBe(term);
  });
});

describe("with a write buffer that is always full", () => {
  const flushLimits = { intervalMs: 500, rows: 1, bytes: 1, maxBufferedBytes: 1 };

  test("a leader whose store stalls is impaired, ends the reads that have their index, and resigns", async () => {
    const cluster = await FailingCluster.started(1, { flushLimits });
    const { leader } = cluster;
    leader.process!.impairDisk({ lengthMs: 20_000, sparesWal: true });
    expect(await causesDuring(cluster, 4000)).toEqual([]);
    const read = cluster.get(leader, FOLLOWING);
    expect(await causesDuring(cluster, 2000)).toEqual(["store-stalled"]);
    expect(faults(await cluster.finish([read]))).toEqual(["not-submitted"]);
    expect(cluster.leader).not.toBe(leader);
  });

  test("if all stores stall, leadership does not circle", async () => {
    const cluster = await FailingCluster.started(1, { flushLimits });
    const { term } = cluster.leader.node!.raftStatus;
    for (const { process } of cluster.members) process!.impairDisk({ lengthMs: 30_000, sparesWal: true });
    await causesDuring(cluster, 20_000);
    expect(cluster.leader.node!.raftStatus.term).toBe(term);
  });

  test("a leader that cannot renew leases because its applying is stuck expires none", async () => {
    const cluster = await FailingCluster.started(1, { flushLimits, redirectsClients: false, hasFastKeepAlive: false });
    const node = cluster.leader.node!;
    await cluster.write({ leaseGrant: { ID: 7n, TTL: 3n } });
    cluster.leader.process!.impairDisk({ lengthMs: 8000, sparesWal: true });
    await causesDuring(cluster, 8500);
    expect(await cluster.runToCompletion(node.leases.renew(7n, { isCancelled: false }))).toBe(3);
  });

  test("a sole voter is never impaired", async () => {
    const cluster = new FailingCluster(1, seededRandom(1), { flushLimits });
    await cluster.start();
    cluster.leader.process!.impairDisk({ lengthMs: 20_000, sparesWal: true });
    expect(await causesDuring(cluster, 10_000)).toEqual([]);
  });
});

test("a leader that recovers in its term postpones the leases by the time that it was impaired", async () => {
  const cluster = await FailingCluster.started(1, { electionTicks: 40 });
  const { leader } = cluster;
  const { term } = leader.node!.raftStatus;
  await cluster.advance(9000);
  await cluster.write({ leaseGrant: { ID: 7n, TTL: 6n } });
  await cluster.write({ put: { key: bytes("leased"), lease: 7n } });
  await cluster.advance(3500);
  cluster.setLinks(leader, false);
  await cluster.advance(3500);
  cluster.setLinks(leader, true);
  await cluster.advance(1500);
  expect(leader.node!.raftStatus.term).toBe(term);
  expect(leader.node!.machine.lessor.lookup(7n)).toBeDefined();
  await cluster.advance(2500);
  expect(leader.node!.machine.lessor.lookup(7n)).toBeUndefined();
});

test("without the feature gate, an isolated member is not impaired", async () => {
  const cluster = await FailingCluster.started(1, { redirectsClients: false });
  cluster.setLinks(cluster.followers[0]!, false);
  expect(await causesDuring(cluster, 4000)).toEqual([]);
});
