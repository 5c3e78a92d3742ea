import { expect, test } from "vitest";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType, KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { damageStore } from "#/test/support/storage/damaged-store.ts";
import { bytes, details } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/** Starts three members and writes some keys, then stops one follower and damages its store. */
async function damagedCluster(...flags: string[]): Promise<{ cluster: Cluster; damaged: ClusterMember; id: bigint }> {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3, flags });
  for (let i = 0; i < 20; i++) {
    // Retry in case the leader has just changed.
    await waitUntil("a key is written", () => cluster.member(0).client.put(`key${String(i)}`, `value${String(i)}`));
  }
  const leader = await cluster.leader();
  const damaged = cluster.members.find((member) => member !== leader) ?? leader;
  await waitUntil("the follower has caught up", async () => {
    const [leaderStatus, followerStatus] = await Promise.all([leader.client.status(), damaged.client.status()]);
    return leaderStatus.header !== undefined && followerStatus.header?.revision === leaderStatus.header.revision
      ? true
      : undefined;
  });
  const id = (await damaged.client.status()).header?.memberId ?? 0n;
  await damaged.stop();
  await damageStore(damaged.dataDir);
  return { cluster, damaged, id };
}

test("a member with corrupt data causes the CORRUPT alarm, and all members reject writes and fail /readyz", async () => {
  const { cluster, damaged, id } = await damagedCluster("--corrupt-check-time=1s");
  damaged.start();
  await damaged.ready();
  const leader = await cluster.leader();
  const { alarms } = await waitUntil("the alarm", async () => {
    const response = await leader.client.call(Maintenance.method.alarm, { action: AlarmAction.GET });
    return response.alarms.length > 0 ? response : undefined;
  });
  expect(alarms).toMatchObject([{ alarm: AlarmType.CORRUPT, memberID: id }]);
  for (const member of cluster.members) {
    const put = member.client.call(KV.method.put, { key: bytes("a"), value: bytes("b") });
    expect(details(await put.catch((error: unknown) => error))).toBe("etcdserver: corrupt cluster");
    const health = await fetch(`${member.clientUrl}/readyz`);
    expect(health.status).toBe(503);
    expect(await health.text()).toContain("[-]data_corruption failed: alarm activated: CORRUPT");
  }
});

test("with InitialCorruptCheck, a member with corrupt data exits at startup", async () => {
  const { cluster, damaged } = await damagedCluster("--feature-gates=InitialCorruptCheck=true");
  damaged.start();
  await damaged.ended();
  expect(damaged.exit).toBe(1);
  expect(damaged.lastLog()).toContain("found data inconsistency with peers");
  await (await cluster.leader()).client.put("still", "served");
});
