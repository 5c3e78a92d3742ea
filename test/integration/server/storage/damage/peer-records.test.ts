import { expect, test } from "vitest";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { damagedCluster, swapFirstKey, valueOf } from "#/test/support/members/damaged-cluster.ts";
import { makeLeader } from "#/test/support/members/leadership.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

async function values({ client }: ClusterMember): Promise<readonly string[]> {
  const { kvs } = await client.range({ key: bytes("k/"), rangeEnd: bytes("k0") }, 5000);
  return kvs.map(({ value }) => Buffer.from(value).toString());
}

/** Writes so much that a member that is down needs a snapshot. */
async function outrun({ client }: ClusterMember): Promise<void> {
  for (let count = 0; count < 200; count++) await client.put("other", valueOf(count), 30_000);
  const { header } = await client.put("other", "last", 30_000);
  await client.call(KV.method.compact, { revision: header?.revision, physical: true }, 30_000);
  for (let count = 0; count < 200; count++) await client.put("other", String(count), 30_000);
}

test.concurrent.for([
  ["value files", false],
  ["tables", true],
] as const)("a member catches up from a snapshot although all have damaged %s", async ([, isInTable], context) => {
  const cluster = await damagedCluster(context, { damagedKeys: [0, 1, 2], isInTable });
  const [leader, absent] = [cluster.member(0), cluster.member(2)];
  await makeLeader(cluster.members, leader);
  await absent.stop();
  await outrun(leader);
  absent.start();
  await absent.logged("applied snapshot", 60_000);
  await context.expect.poll(() => values(absent)).toEqual([0, 1, 2].map((number) => valueOf(number)));
  // A hash reads only the member's own store.
  await expect(absent.client.hashKv(0n)).resolves.toHaveProperty("hash");
});

test.concurrent("a member waits at an entry until a peer that has the record returns", async (context) => {
  const cluster = await damagedCluster(context, { damagedKeys: [0, 0] });
  const [first, second, intact] = [cluster.member(0), cluster.member(1), cluster.member(2)];
  await makeLeader(cluster.members, intact);
  await first.stop();
  expect((await swapFirstKey(intact)).succeeded).toBe(true);
  await context.expect.poll(() => values(second)).toContain("new");
  // The second member would pass on the record from its cache.
  await Promise.all([second.stop(), intact.stop()]);
  for (const member of [first, second]) member.start();
  await first.logged("waiting for a record");
  await waitUntil("a write is committed", () => second.client.put("other", "needs the waiting member"));
  intact.start();
  await context.expect.poll(() => values(first)).toEqual(["new", valueOf(1), valueOf(2)]);
});
