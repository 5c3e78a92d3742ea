import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { startAll, type Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

/**
 * Starts a cluster and waits until every member has stored the key "old" and has recorded which WALs its peers have.
 */
async function startWithKey(size: number): Promise<Cluster> {
  const cluster = await startCluster({ binary: serverBinary("source"), size });
  await cluster.member(0).client.put("old", "");
  await expectKeys(cluster.members, ["old"]);
  if (size > 1)
    for (const member of cluster.members) await expect.poll(() => recordedPeerLogs(member)).toHaveLength(size - 1);
  return cluster;
}

function recordedPeerLogs({ dataDir }: ClusterMember): readonly string[] {
  const known = JSON.parse(readFileSync(join(dataDir, "member/peers.json"), "utf8")) as { first: object };
  return Object.keys(known.first);
}

/** Simulates a replaced disk. The member's flags stay the same. */
function wipe(member: ClusterMember): void {
  rmSync(member.dataDir, { recursive: true });
}

async function expectDifferentDiskExit(member: ClusterMember): Promise<void> {
  await member.ended();
  expect(member.lastLog()).toContain("its peers know it with a different disk");
  expect(member.exit).toBe(1);
}

/** Checks that the members have exactly these keys and the same HashKV. */
async function expectKeys(members: readonly ClusterMember[], keys: readonly string[]): Promise<void> {
  const states = await Promise.all(
    members.map(async ({ client }) => {
      const { kvs } = await client.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }, 10_000);
      const { hash } = await client.call(Maintenance.method.hashKV, {});
      return { keys: kvs.map(({ key }) => Buffer.from(key).toString()), hash };
    }),
  );
  expect(states[0]?.keys).toEqual(keys);
  for (const state of states) expect(state).toEqual(states[0]);
}

test("an initial member with an empty disk never serves alongside its cluster: if it starts first, it exits when its peers return", async () => {
  const cluster = await startWithKey(1);
  const driver = new MembershipDriver(cluster);
  for (let i = 0; i < 2; i++) await driver.promote(await driver.addLearner());
  const [initialMember, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
  await initialMember.kill();
  wipe(initialMember);
  initialMember.start();
  await expect(initialMember.ready()).rejects.toThrow("has already been bootstrapped");
  for (const member of others) await member.kill();
  await startAll([initialMember]);
  await initialMember.client.put("ghost", "");
  await startAll(others);
  await expectDifferentDiskExit(initialMember);
  await expectKeys(others, ["old"]);
  // The member's new log lists no other member, but the member must still wait for its former peers.
  for (const member of others) await member.kill();
  initialMember.start();
  await initialMember.logged("until they are reachable again");
  await expect(initialMember.client.put("ghost", "", 2000)).rejects.toThrow();
});

test("a member with an empty disk does not help elect a leader that lacks an acknowledged write", async () => {
  const cluster = await startWithKey(3);
  const [wiped, upToDate, lagging] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await lagging.kill();
  await expect.poll(() => upToDate.client.put("acknowledged", "", 10_000)).toBeDefined();
  for (const member of [wiped, upToDate]) await member.kill();
  wipe(wiped);
  wiped.start();
  await wiped.logged("serving peer traffic");
  lagging.start();
  await lagging.logged("a peer that returned with a different disk");
  upToDate.start();
  await expectDifferentDiskExit(wiped);
  await Promise.all([upToDate.ready(), lagging.ready()]);
  await expectKeys([upToDate, lagging], ["acknowledged", "old"]);
});

test("the last member with the data keeps it and stays out of the new cluster that its wiped peers bootstrap", async () => {
  const cluster = await startWithKey(3);
  for (const member of cluster.members) await member.kill();
  const [first, second, last] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  for (const member of [first, second]) wipe(member);
  await startAll([first, second]);
  await first.client.put("new", "");
  last.start();
  await last.logged("a peer that returned with a different disk");
  await expectKeys([first, second], ["new"]);
  for (const member of cluster.members) await member.kill();
  last.start("--force-new-cluster");
  await last.ready();
  await last.client.put("rescued", "", 10_000);
  await expectKeys([last], ["old", "rescued"]);
  wipe(first);
  await expect(startAll([first])).rejects.toThrow("removed from the cluster that these flags bootstrapped");
});

test.each([2, 3])(
  "one of %d members rejoins after losing its disk, once the others do not depend on its lost data",
  async (size) => {
    const cluster = await startWithKey(size);
    const [wiped, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
    await wiped.kill();
    wipe(wiped);
    wiped.start("--initial-cluster-state=existing");
    await wiped.ready();
    await wiped.client.put("after", "", 10_000);
    await expectKeys([wiped, ...others], ["after", "old"]);
    // The rejoined member counts as a normal voter, so another member can restart.
    await others[0]?.kill();
    others[0]?.start();
    await others[0]?.ready();
    await wiped.client.put("last", "", 10_000);
  },
);
