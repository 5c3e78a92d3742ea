import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster as ClusterService, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { details } from "#/test/support/clients/etcd-client.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { checkFigure } from "#/test/support/harness/check-figure.ts";

/**
 * The latency above which a write counts as slow. For comparison, an election takes at least one second, and a lost
 * request times out after seven.
 */
const MAX_LATENCY_MS = 2000;
const CALL_TIMEOUT_MS = 12_000;
/**
 * How long a member must be connected before it counts as healthy when a removal is validated (etcd's HealthInterval).
 */
const HEALTHY_AFTER_MS = 5000;

let cluster: Cluster;
let driver: MembershipDriver;

beforeAll(async () => {
  cluster = await Cluster.create({ binary: serverBinary("source"), size: 5 });
  await cluster.start();
  driver = new MembershipDriver(cluster);
  await sleep(HEALTHY_AFTER_MS);
});

afterAll(() => cluster.destroy());

const { memberRemove } = ClusterService.method;

function remove(member: ClusterMember, id: bigint): Promise<unknown> {
  return member.client.call(memberRemove, { ID: id }, CALL_TIMEOUT_MS);
}

/** Writes through the remaining members while `run` executes. Reports the slowest write, and returns the failed ones. */
async function findFailedWrites(
  remaining: readonly ClusterMember[],
  run: () => Promise<unknown>,
): Promise<readonly string[]> {
  const failedWrites: string[] = [];
  let longestMs = 0;
  const stopWriters = new AbortController();
  const write = async ({ name, client }: ClusterMember): Promise<void> => {
    while (!stopWriters.signal.aborted) {
      const startMs = performance.now();
      const failure = await client.put(name, "", CALL_TIMEOUT_MS).then(() => "", details);
      const durationMs = performance.now() - startMs;
      longestMs = Math.max(longestMs, durationMs);
      if (failure !== "") failedWrites.push(`${name}: ${durationMs.toFixed()} ms ${failure}`);
      await sleep(5);
    }
  };
  const writers = remaining.flatMap((member) => [write(member), write(member), write(member)]);
  try {
    await run();
    await sleep(500);
  } finally {
    stopWriters.abort();
    await Promise.all(writers);
  }
  checkFigure(longestMs <= MAX_LATENCY_MS, `the slowest write during a removal took ${longestMs.toFixed()} ms`);
  return failedWrites;
}

async function expectExitAndForget(member: ClusterMember): Promise<void> {
  await member.ended();
  expect(member.exit).toBe(0);
  cluster.forget(member);
}

test("removing a leader and a follower concurrently finishes quickly, and no write fails or stalls", async () => {
  const leader = await cluster.leader();
  const [follower, ...remaining] = cluster.members.filter((member) => member !== leader);
  if (!follower || !remaining[0]) throw new Error("there are five members");
  const [leaderId, followerId] = [await driver.idOf(leader), await driver.idOf(follower)];
  const startMs = performance.now();
  const failedWrites = await findFailedWrites(remaining, () =>
    Promise.all([remove(leader, leaderId), remove(remaining[0] as ClusterMember, followerId)]),
  );
  const tookMs = performance.now() - startMs;
  checkFigure(tookMs < 2 * MAX_LATENCY_MS, `two concurrent removals took ${tookMs.toFixed()} ms`);
  expect(failedWrites).toEqual([]);
  expect(await driver.list()).toHaveLength(3);
  await Promise.all([expectExitAndForget(leader), expectExitAndForget(follower)]);
});

test("a leader can be removed while an administrator transfers its leadership", async () => {
  const leader = await cluster.leader();
  const remaining = cluster.members.filter((member) => member !== leader);
  const [leaderId, targetID] = [await driver.idOf(leader), await driver.idOf(remaining[1] as ClusterMember)];
  const failedWrites = await findFailedWrites(remaining, () =>
    Promise.all([
      leader.client.call(Maintenance.method.moveLeader, { targetID }, CALL_TIMEOUT_MS),
      remove(leader, leaderId),
    ]),
  );
  expect(failedWrites).toEqual([]);
  expect(await driver.list()).toHaveLength(2);
});
