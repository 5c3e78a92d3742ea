import { expect, test } from "vitest";
import { etcdWithV2 } from "#/tools/programs/etcd-binaries.ts";
import { startAll, type ClusterMember } from "#/test/support/members/cluster.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { createDiscoveryMember } from "#/test/support/members/discovery-member.ts";

const POLL_OPTIONS = { timeout: 30_000 };

test("a Kvorum member joins two etcd 3.5 members as the third initial member, and can become their leader", async () => {
  const [kvorum, ...etcdMembers] = await createInitialMembers(["source", etcdWithV2(), etcdWithV2()]);
  const first = etcdMembers[0]!;
  // The etcd 3.5 members publish their names and the initial cluster version with v2 API requests.
  await startAll(etcdMembers);
  await startAll([kvorum!]);
  await expect.poll(() => memberList(kvorum!), POLL_OPTIONS).toMatch(/, m0, .*, m1, .*, m2, /);
  expect(memberList(kvorum!)).toBe(memberList(first));
  await expect
    .poll(async () => (await fetch(`${kvorum!.clientUrl}/version`)).json(), POLL_OPTIONS)
    .toMatchObject({
      etcdcluster: "3.5.0",
    });

  const { header } = await kvorum!.client.status();
  for (const leader of [undefined, header!.memberId]) {
    if (leader !== undefined) await moveLeader([kvorum!, ...etcdMembers], leader);
    for (const member of [kvorum!, ...etcdMembers]) etcdctl([member], "put", `by ${member.name}`, String(leader));
  }
  etcdctl([kvorum!], "compaction", "5");
  await expect.poll(() => distinctHashes([kvorum!, ...etcdMembers]).size, POLL_OPTIONS).toBe(1);
});

/** Creates members named m0, m1 and so on with the same --initial-cluster. Does not start them. */
async function createInitialMembers(servers: readonly string[]): Promise<readonly ClusterMember[]> {
  const urls = (await freePorts(servers.length)).map((port) => `http://127.0.0.1:${String(port)}`);
  const initialCluster = urls.map((url, i) => `m${String(i)}=${url}`).join(",");
  const members: ClusterMember[] = [];
  for (const [i, server] of servers.entries()) {
    const peerFlags = [`--listen-peer-urls=${urls[i]!}`, `--initial-advertise-peer-urls=${urls[i]!}`];
    const flags = [...peerFlags, `--initial-cluster=${initialCluster}`];
    members.push(await createDiscoveryMember({ server, name: `m${String(i)}`, flags }));
  }
  return members;
}

async function moveLeader(members: readonly ClusterMember[], id: bigint): Promise<void> {
  etcdctl(members, "move-leader", id.toString(16));
  for (const member of members) {
    await expect.poll(async () => (await member.client.status()).leader, POLL_OPTIONS).toBe(id);
  }
}

/** Returns the member list on one line, sorted by name. */
function memberList(member: ClusterMember): string {
  const lines = etcdctl([member], "member", "list").trim().split("\n");
  return lines.toSorted((a, b) => (a.slice(a.indexOf(", m")) < b.slice(b.indexOf(", m")) ? -1 : 1)).join("; ");
}

function distinctHashes(members: readonly ClusterMember[]): ReadonlySet<number> {
  const outputs = JSON.parse(etcdctl(members, "endpoint", "hashkv", "-w", "json")) as readonly HashKvOutput[];
  expect(outputs).toHaveLength(members.length);
  return new Set(outputs.map(({ HashKV }) => HashKV.hash));
}

interface HashKvOutput {
  readonly HashKV: { readonly hash: number };
}

function etcdctl(members: readonly ClusterMember[], ...args: string[]): string {
  const endpoints = members.map(({ clientUrl }) => clientUrl).join(",");
  return run(etcdBinary("etcdctl"), ["--endpoints", endpoints, ...args]);
}
