import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { details } from "#/test/support/clients/etcd-client.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { startRemoved } from "#/test/support/members/start-removed.ts";

/**
 * How long a member must be connected before it counts as healthy when a membership change is validated (etcd's
 * HealthInterval), plus a margin.
 */
const HEALTHY_AFTER_MS = 5500;
const CALL_TIMEOUT_MS = 15_000;
const { memberAdd, memberRemove } = ClusterService.method;

async function startWithLeader(
  size: number,
): Promise<{ readonly cluster: Cluster; readonly leaderFirst: ClusterMember[] }> {
  const cluster = await startCluster({ binary: serverBinary("source"), size });
  await sleep(HEALTHY_AFTER_MS);
  const leader = await cluster.leader();
  return { cluster, leaderFirst: [leader, ...cluster.members.filter((member) => member !== leader)] };
}

async function fetchMemberId({ client }: ClusterMember): Promise<bigint> {
  return (await client.status()).header?.memberId ?? 0n;
}

test.each([2, 3])(
  "concurrent requests to remove all %d members leave at least one, which keeps serving",
  async (size) => {
    const { cluster, leaderFirst } = await startWithLeader(size);
    await leaderFirst[0]!.client.put("key", "value");
    const ids = await Promise.all(leaderFirst.map(fetchMemberId));
    const leaderClient = leaderFirst[0]!.client;
    await Promise.allSettled(ids.map((ID) => leaderClient.call(memberRemove, { ID }, CALL_TIMEOUT_MS)));
    const listed = await new MembershipDriver(cluster).list();
    const remaining = leaderFirst.filter((_, index) => listed.some(({ ID }) => ID === ids[index]));
    expect(remaining.length).toBeGreaterThan(0);
    const { kvs } = await remaining[0]!.client.range({ key: Buffer.from("key") });
    expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(["value"]);
    await remaining[0]!.client.put("key", "again");
  },
);

test.each([
  ["the leader", (members: readonly ClusterMember[]) => members[0]!],
  ["three different members", (members: readonly ClusterMember[], index: number) => members[index]!],
])(
  "adding three members concurrently through %s accepts only two, so the quorum is preserved",
  async (_, pickMember) => {
    const { cluster, leaderFirst } = await startWithLeader(3);
    const ports = await freePorts(3);
    const results = await Promise.all(
      ports.map((port, index) =>
        pickMember(leaderFirst, index)
          .client.call(memberAdd, { peerURLs: [`http://127.0.0.1:${String(port)}`] }, CALL_TIMEOUT_MS)
          .then(() => "added", details),
      ),
    );
    // Three running members are a quorum of five, but not of six.
    expect(results.filter((result) => result === "added").length, results.join("; ")).toBe(2);
    await cluster.member(0).client.put("after", "");
  },
);

test("members that were down while another was restarted with --force-new-cluster exit as removed", async () => {
  const cluster = await startCluster({ binary: serverBinary("source"), size: 3 });
  for (const member of cluster.members) await member.kill();
  const [first, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
  first.start("--force-new-cluster");
  await first.ready();
  await first.client.put("anew", "");
  await startRemoved(others);
  for (const member of others) {
    await member.ended();
    expect(member.exit).toBe(0);
    expect(member.lastLog()).toContain("removed from the cluster");
  }
  await first.client.put("still", "");
});
