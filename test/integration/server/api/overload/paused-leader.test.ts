import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { checkFigure } from "#/test/support/harness/check-figure.ts";

function startPausable(electionTimeoutMs: number, extraFlags: readonly string[] = [], holdFile = ""): Promise<Cluster> {
  const [node, ...args] = serverBinary("source").command;
  const pauseHook = `${pathToFileURL(join(import.meta.dirname, "../../../../support/members/pause-on-signal.mjs")).href}?hold=${encodeURIComponent(holdFile)}`;
  const binary = { name: "kvorum", isKvorum: true, command: [node, "--import", pauseHook, ...args] } as const;
  const flags = ["--heartbeat-interval=100", `--election-timeout=${String(electionTimeoutMs)}`, ...extraFlags];
  return startCluster({ binary, size: 3, flags });
}

async function readStatus(member: ClusterMember) {
  const { leader, raftTerm, header } = await member.client.status(10_000);
  return { leader, raftTerm, id: header?.memberId };
}

async function findLeader({ members }: Cluster): Promise<ClusterMember> {
  const all = await Promise.all(members.map(async (member) => ({ member, ...(await readStatus(member)) })));
  const found = all.find(({ id, leader }) => id === leader);
  if (!found) throw new Error("the cluster has no leader");
  return found.member;
}

test("a leader that pauses for less than an election timeout stays the leader, and responds afterwards", async () => {
  const cluster = await startPausable(5000);
  const leader = await findLeader(cluster);
  const { raftTerm } = await readStatus(leader);
  process.kill(leader.pid, "SIGUSR2");
  await leader.client.put("meanwhile", "", 10_000);
  expect(await readStatus(leader)).toMatchObject({ raftTerm });
});

test("the other members accept writes while a leader pauses for longer than an election timeout", async () => {
  const holdFile = join(tempFolder(), "paused");
  const cluster = await startPausable(500, [], holdFile);
  const leader = await findLeader(cluster);
  const other = cluster.members.find((member) => member !== leader);
  process.kill(leader.pid, "SIGUSR2");
  const startMs = performance.now();
  await expect.poll(() => existsSync(holdFile)).toBe(true);
  // A put that was forwarded to the paused leader hangs, so each attempt starts without waiting for the earlier ones.
  let isAccepted = false;
  const attempt = () => {
    other?.client.put("others", "", 1000).then(
      () => (isAccepted = true),
      () => undefined,
    );
    return isAccepted;
  };
  await expect.poll(attempt, { timeout: 60_000 }).toBe(true);
  const tookMs = performance.now() - startMs;
  checkFigure(tookMs < 1900, `writes resumed ${tookMs.toFixed()} ms after the leader paused`);
  rmSync(holdFile);
  await leader.client.put("back", "", 10_000);
});

test("a member joins from a snapshot and can then be removed", async () => {
  const cluster = await startPausable(1000, ["--snapshot-count=10", "--snapshot-catchup-entries=5"]);
  const value = "x".repeat(500_000);
  for (let i = 0; i < 20; i++) await cluster.member(0).client.put(`key-${String(i)}`, value);
  const driver = new MembershipDriver(cluster);
  await driver.promote(await driver.addLearner());
  expect(cluster.members).toHaveLength(4);
  const { count } = await cluster
    .member(3)
    .client.range({ key: Buffer.from("key-"), rangeEnd: Buffer.from("key.") }, 10_000);
  expect(count).toBe(20n);
  expect(cluster.member(3).lastLog(200)).toContain("received database snapshot");
  await driver.remove(cluster.member(3));
  expect(await driver.list()).toHaveLength(3);
});
