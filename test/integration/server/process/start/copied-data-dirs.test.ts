import { cpSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Cluster as Members } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { hashAgreement } from "#/test/support/clients/hash-agreement.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";

function clusterOf(size: number, flags: readonly string[] = []): Promise<Cluster> {
  return createCluster({ binary: serverBinary("source"), size, flags });
}

/** Copies the data directory while the member is paused, like a volume snapshot. */
async function copy(member: ClusterMember, to: string): Promise<void> {
  member.signal("SIGSTOP");
  await expect.poll(() => readFileSync(`/proc/${String(member.pid)}/status`, "utf8")).toContain("(stopped)");
  cpSync(member.dataDir, to, { recursive: true });
  member.signal("SIGCONT");
}

function restoreCopy(backup: string, { dataDir }: ClusterMember): void {
  rmSync(dataDir, { recursive: true });
  cpSync(backup, dataDir, { recursive: true });
}

function recordedPeerIndexes({ dataDir }: ClusterMember): readonly number[] {
  const { applied } = JSON.parse(readFileSync(join(dataDir, "member/peers.json"), "utf8")) as {
    applied: Record<string, number>;
  };
  return Object.values(applied);
}

test("a member restored from an older copy of its data directory does not help elect a leader that lacks an acknowledged write", async () => {
  const cluster = await clusterOf(3);
  await cluster.start();
  const [upToDate, copied, lagging] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const backup = join(cluster.folder, "backup");
  await copy(copied, backup);
  await expect.poll(() => upToDate.client.put("since the copy", "")).toBeDefined();
  const { raftIndex } = await upToDate.client.status();
  await expect.poll(() => recordedPeerIndexes(lagging).filter((index) => index >= raftIndex)).toHaveLength(2);
  await lagging.stop();
  await expect.poll(() => upToDate.client.put("acknowledged", "")).toBeDefined();
  await Promise.all([upToDate.kill(), copied.kill()]);

  restoreCopy(backup, copied);
  lagging.start();
  await lagging.logged("serving peer traffic");
  copied.start("--force-new-cluster");
  await expect(copied.ready()).rejects.toThrow("use the flag on that member instead");
  copied.start();
  await copied.logged("data directory is an older copy");
  await expect(lagging.ready(3000)).rejects.toThrow("has not logged");
  await cluster.start();
  await copied.logged("votes normally again");
  for (const { client } of cluster.members)
    expect((await client.range({ key: Buffer.from("acknowledged") }, 10_000)).count).toBe(1n);
});

test("a member restored from an older copy does not wait for a voter that has since been removed", async () => {
  // Without a flush, the other member learns of the removal again only while it replays its log.
  const cluster = await clusterOf(3, ["--strict-reconfig-check=false", "--backend-batch-interval=10s"]);
  await cluster.start();
  const [upToDate, copied, removed] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const backup = join(cluster.folder, "backup");
  await copy(copied, backup);
  const { header } = await removed.client.status();
  await upToDate.client.call(Members.method.memberRemove, { ID: header!.memberId });
  await removed.kill();
  await expect.poll(() => upToDate.client.put("acknowledged", "")).toBeDefined();
  const { raftIndex } = await upToDate.client.status();
  await expect.poll(() => recordedPeerIndexes(upToDate).some((index) => index >= raftIndex)).toBe(true);
  await Promise.all([upToDate.kill(), copied.kill()]);

  restoreCopy(backup, copied);
  copied.start();
  await copied.logged("started peer network");
  upToDate.start();
  await copied.logged("votes normally again");
  await copied.ready();
  expect((await copied.client.range({ key: Buffer.from("acknowledged") })).count).toBe(1n);
});

test("--force-new-cluster on an older copy is rejected while a member that joined later is running", async () => {
  const cluster = await clusterOf(2, ["--strict-reconfig-check=false"]);
  await cluster.start();
  const [copied, former] = cluster.members as [ClusterMember, ClusterMember];
  const backup = join(cluster.folder, "backup");
  await copy(copied, backup);
  const newcomer = await cluster.add(async (peerUrl) => {
    await copied.client.call(Members.method.memberAdd, { peerURLs: [peerUrl] });
    return [copied, former];
  });
  newcomer.start();
  await newcomer.ready();
  await Promise.all([copied.kill(), former.kill()]);
  restoreCopy(backup, copied);
  // With --force-new-cluster, a member waits longer for its peers to connect if its own peer URL is not on loopback. A
  // busy machine needs that extra time.
  copied.start("--force-new-cluster", "--initial-advertise-peer-urls=http://192.0.2.1:2380");
  await expect(copied.ready()).rejects.toThrow(`the member at ${newcomer.peerUrl} has applied`);
});

test("the leader ignores a copy that runs alongside the original member", async () => {
  const cluster = await clusterOf(2);
  await cluster.start();
  const leader = await cluster.leader();
  const original = cluster.members.find((member) => member !== leader)!;
  const duplicate = (await clusterOf(1)).member(0);
  await copy(original, duplicate.dataDir);
  duplicate.start();
  await duplicate.logged("its data directory is a copy");
  await leader.logged("a copy of its data directory is in use");
  await expect.poll(() => leader.client.put("with the original", "")).toBeDefined();
  original.signal("SIGSTOP");
  await expect(leader.client.put("with the copy", "", 1000)).rejects.toThrow();
});

test("a member catches up from an older copy, from an empty data directory, and from the older copy again", async () => {
  const cluster = await clusterOf(3);
  await cluster.start();
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  const [backup, empty] = [join(cluster.folder, "backup"), join(cluster.folder, "empty")];
  await copy(follower, backup);
  mkdirSync(empty);
  const other = cluster.members.find((member) => member !== leader && member !== follower)!;
  // The other follower is wiped too, so it has no record of the older copy when that copy returns.
  for (const [member, disk] of [
    [follower, backup],
    [follower, empty],
    [other, empty],
    [follower, backup],
  ] as const) {
    await expect.poll(() => member.client.put("key", disk)).toBeDefined();
    await member.kill();
    restoreCopy(disk, member);
    member.start("--initial-cluster-state=existing");
    await member.ready();
    expect((await hashAgreement(cluster.members)).isEqual).toBe(true);
  }
  await leader.stop();
  await expect.poll(() => other.client.put("without the leader", "")).toBeDefined();
});

test("a member with newer data stays apart from older copies that have reused its term, also after it has compacted its log", async () => {
  // With this timeout, each start has one election, so both histories get the same term.
  const flags = ["--snapshot-count=20", "--snapshot-catchup-entries=0", "--election-timeout=5000"];
  const cluster = await clusterOf(3, flags);
  await cluster.start();
  const [first, second, newer] = cluster.members;
  await Promise.all(cluster.members.map((member) => member.kill()));
  for (const { dataDir } of [first, second]) cpSync(dataDir, `${dataDir}.copy`, { recursive: true });
  await cluster.start();
  for (let n = 0; n < 100; n++) await newer.client.put("only in the true history", String(n));
  const { raftTerm } = await newer.client.status();
  await Promise.all(cluster.members.map((member) => member.kill()));

  for (const member of [first, second]) {
    restoreCopy(`${member.dataDir}.copy`, member);
    member.start();
  }
  await Promise.all([first.ready(60_000), second.ready(60_000)]);
  expect((await first.client.status()).raftTerm).toBe(raftTerm);
  newer.start();
  await newer.logged("ignoring a peer whose history has diverged");
});
