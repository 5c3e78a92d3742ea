import { expect, test } from "vitest";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { hashAgreement } from "#/test/support/clients/hash-agreement.ts";
import { damagedCluster, swapAndForget, swapFirstKey } from "#/test/support/members/damaged-cluster.ts";
import { makeLeader } from "#/test/support/members/leadership.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const MIB = 1024 * 1024;

test.concurrent("a member that needs a compacted record is repaired by a snapshot", async (context) => {
  const cluster = await damagedCluster(context, { damagedKeys: [0], extraFlags: ["--strict-reconfig-check=false"] });
  const [damaged, leader, other] = [cluster.member(0), cluster.member(1), cluster.member(2)];
  await damaged.stop();
  await swapAndForget([leader, other]);
  // The snapshot replaces this change too.
  const { member: learner } = await leader.client.call(
    ClusterService.method.memberAdd,
    { peerURLs: ["http://127.0.0.1:1"], isLearner: true },
    30_000,
  );
  damaged.start();
  await damaged.logged("waiting for a record");
  // From here on, no write commits without the damaged member.
  await other.stop();
  let writes = 0;
  while (damaged.lineWith("applied snapshot") === undefined) {
    expect(writes).toBeLessThan(1000);
    await leader.client.put(`during/${String(writes++)}`, "value", 30_000);
    await damaged.logged("applied snapshot", 20).catch(() => undefined);
  }
  await leader.client.call(ClusterService.method.memberRemove, { ID: learner?.ID }, 30_000);
  await damaged.ready();
  expect(await hashAgreement([damaged, leader])).toMatchObject({ isEqual: true });
  await context.expect
    .poll(async () => (await fetch(`${damaged.clientUrl}/metrics`)).text())
    .toContain("\nkvorum_damaged_files 0\n");

  // Of the two members that start again, only the repaired one has the writes.
  await Promise.all([damaged.kill(), leader.kill()]);
  for (const member of [damaged, other]) member.start();
  await other.ready();
  const { count } = await other.client.range({ key: bytes("during/"), rangeEnd: bytes("during0") }, 30_000);
  expect(count).toBe(BigInt(writes));
  expect(await hashAgreement([damaged, other])).toMatchObject({ isEqual: true });
});

test.concurrent(
  "a member that gets neither a record nor a snapshot still counts toward the quorum",
  async (context) => {
    const cluster = await damagedCluster(context, { damagedKeys: [0, 0] });
    const [stuck, leader, intact] = [cluster.member(0), cluster.member(1), cluster.member(2)];
    await makeLeader(cluster.members, intact);
    await stuck.stop();
    await swapFirstKey(intact);
    await leader.client.range({ key: bytes("k/0") }, 30_000);
    // The leader would pass on the record from its cache.
    await Promise.all([leader.stop(), intact.stop()]);
    for (const member of [stuck, leader]) member.start();
    await stuck.logged("sending clients away");
    // A failed snapshot makes the leader try a transfer, which can fail a write.
    const putLarge = () =>
      waitUntil("a write is committed", () => {
        if (!leader.isRunning) throw new Error(`the leader has exited:\n${leader.lastLog()}`);
        return leader.client.put("large", "x".repeat(MIB), 30_000);
      });
    // This is more than a follower accepts ahead of its state while it catches up.
    for (let count = 0; count < 40; count++) await putLarge();
    expect(stuck.lineWith("applied snapshot")).toBeUndefined();

    intact.start();
    await waitUntil("the member serves clients", () => stuck.client.range({ key: bytes("k/0") }));
  },
);
