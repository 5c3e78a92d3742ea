import { expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { FailingCluster, faults } from "./failing-cluster.ts";
import type { SimulatedMember } from "./simulated-member.ts";

const CONFIG = { preVote: true, snapshotCount: 10, snapshotCatchUpEntries: 5 };

test.each([
  [1e9, 0],
  [0, 1],
])(
  "with a store of %i bytes, a member that is absent while both others restart gets %i snapshots",
  async (snapshotBytes, snapshots) => {
    const cluster = new FailingCluster(3, seededRandom(1), CONFIG, { snapshotBytes, walSegmentBytes: 2048 });
    await cluster.start();
    await cluster.advance(3000);
    const absent = must(cluster.followers[0]);
    absent.kill();
    const write = async (): Promise<void> => {
      for (let count = 0; count < 60; count++)
        expect(faults(await cluster.finish([cluster.put(cluster.leader)]))).toEqual([]);
    };
    for (const member of cluster.members.filter((other) => other !== absent)) {
      await write();
      member.kill();
      member.start();
      await cluster.advance(8000);
    }
    await write();
    absent.start();
    await cluster.advance(5000);
    expect([must(absent.node).machine.mvcc.currentRevision, cluster.network.snapshots]).toEqual([181, snapshots]);
  },
);

async function largeCluster(): Promise<FailingCluster> {
  const cluster = new FailingCluster(3, seededRandom(1), CONFIG, { snapshotBytes: 1e9, walSegmentBytes: 2048 });
  await cluster.start();
  await cluster.advance(3000);
  return cluster;
}

const putMany = (cluster: FailingCluster, member: SimulatedMember, count: number) =>
  cluster.finish(Array.from({ length: count }, () => cluster.put(member)));

test("a former leader with a long uncommitted tail catches up within a few round trips", async () => {
  const cluster = await largeCluster();
  const [former, other] = [cluster.leader, must(cluster.followers[0])];
  cluster.setLinks(former, false);
  await putMany(cluster, former, 300);
  for (let round = 0; round < 20; round++) await putMany(cluster, other, 20);
  // The next leader begins its probes at the end of its log.
  const [current, next] = [cluster.leader, must(cluster.followers.find((member) => member !== former))];
  await cluster.runToCompletion(must(current.node).transferLeader(must(next.id)));
  let rejections = 0;
  cluster.network.isDropped = ({ type, reject }) => {
    rejections += Number(type === MessageType.AppResp && reject);
    return false;
  };
  cluster.setLinks(former, true);
  await cluster.advanceUntil(() => must(former.node).machine.mvcc.currentRevision === 401);
  expect([rejections <= 3, cluster.network.snapshots]).toEqual([true, 0]);
});

test("a follower that reports more than it has acknowledged gets no snapshot", async () => {
  const cluster = await largeCluster();
  const { leader, network } = cluster;
  const follower = must(cluster.followers[0]);
  network.isDropped = ({ type, from }) => type === MessageType.AppResp && from === follower.id;
  await putMany(cluster, leader, 3);
  await cluster.advance(3000);
  follower.kill();
  network.isDropped = () => false;
  for (let round = 0; round < 10; round++) await putMany(cluster, leader, 10);
  follower.start();
  await cluster.advanceUntil(() => follower.node?.machine.mvcc.currentRevision === 104);
  expect(network.snapshots).toBe(0);
});

test("a dead member can be replaced after the others have restarted and forgotten its version", async () => {
  const cluster = await largeCluster();
  const dead = must(cluster.followers[0]);
  const deadId = must(dead.id);
  for (const member of cluster.members) member.kill();
  for (const member of cluster.members) if (member !== dead) member.start();
  await cluster.advance(8000);
  const { members } = must(cluster.leader.node);
  const replace = () => cluster.runToCompletion(members.replace(deadId, ["http://new:2380"], INTERNAL_CONTEXT));
  await replace();
  cluster.join("new");
  await cluster.advance(8000);
  expect((await replace()).phase).toBe("replaced");
});

test.each([
  ["the WAL", true, 1],
  ["the rest of the data", false, 0],
])(
  "only the space on the WAL's volume limits the log for an absent member: the volume of %s is full",
  async (_, isWalFull, snapshots) => {
    const freeBytes = (folder: string) => (folder.endsWith("/wal") === isWalFull ? 0 : Infinity);
    const circumstances = { snapshotBytes: 1e9, walSegmentBytes: 2048 };
    const cluster = new FailingCluster(3, seededRandom(1), CONFIG, circumstances, { freeBytes });
    await cluster.start();
    await cluster.advance(3000);
    const absent = must(cluster.followers[0]);
    absent.kill();
    for (let round = 0; round < 8; round++) await putMany(cluster, cluster.leader, 20);
    await cluster.advance(2000);
    absent.start();
    await cluster.advanceUntil(() => absent.node?.machine.mvcc.currentRevision === 161);
    expect(cluster.network.snapshots).toBe(snapshots);
  },
);
