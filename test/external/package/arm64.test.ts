import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test, vi } from "vitest";
import { KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { layoutOf, CURRENT_LAYOUT } from "#/test/integration/promises/data-layout.ts";
import { readContents, writeSample } from "#/test/integration/promises/sample-data.ts";
import { forAll } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startAll, type Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { emulatedArm64 } from "#/test/support/members/emulated-arm64.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";

/** These tests run an arm64 member under emulation, on an x64 machine. Run them with `npm run verify -- arm64`. */
vi.setConfig({ hookTimeout: 900_000, testTimeout: 1_800_000 });

const TIMEOUT_MS = 600_000;
/** Emulation is slow, so elections wait longer. The Raft log is compacted while a sample is written. */
const FLAGS = [
  "--heartbeat-interval=500",
  "--election-timeout=10000",
  "--snapshot-count=40",
  "--snapshot-catchup-entries=10",
  "--bcrypt-cost=4",
];

const arm64 = forAll(emulatedArm64);

test("the emulated member is an arm64 program, and both native modules load in it", async () => {
  const { root, node } = arm64();
  expect(process.arch).toBe("x64");
  expect(await run(join(root, "dist/bin/etcd"), "--version")).toContain("linux/arm64");
  const script = `require("${root}/node_modules/leveldown"); require("${root}/node_modules/@node-rs/crc32").crc32c("123456789").toString(16)`;
  expect(await run(node, "--print", script)).toBe("e3069283\n");
});

test("it follows, catches up and leads beside two x64 members, and each restores the other's snapshot", async () => {
  const cluster = await mixedCluster(arm64().root, repositoryRoot, repositoryRoot);
  const [arm, x64] = [cluster.member(0), cluster.member(1)];
  await startAll(cluster.members, TIMEOUT_MS);
  await makeLeader(cluster, x64);
  await writeSample(x64.client, "followed");
  await expectEqualContents(cluster);

  // The member replays its own WAL, and then needs a snapshot from the leader.
  await arm.kill();
  await writeSample(x64.client, "missed");
  await startAll([arm], TIMEOUT_MS);
  await arm.logged("applied snapshot", TIMEOUT_MS);

  await makeLeader(cluster, arm);
  await writeSample(arm.client, "led");
  await arm.client.call(KV.method.put, { key: Buffer.from("large"), value: randomBytes(1 << 20) }, TIMEOUT_MS);
  const contents = await expectEqualContents(cluster);
  expect(await cluster.leader()).toBe(arm);

  const [fromArm, fromX64] = [await saveSnapshot(arm), await saveSnapshot(x64)];
  for (const member of cluster.members) await member.stop();
  expect(layoutOf(arm)).toEqual(CURRENT_LAYOUT);
  expect(await restoredContents(fromArm, repositoryRoot)).toEqual(contents);
  expect(await restoredContents(fromX64, arm64().root)).toEqual(contents);
});

async function run(program: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout;
}

/** Configures a cluster with one member from each package. */
function mixedCluster(...roots: readonly string[]): Promise<Cluster> {
  const firstBinaries = roots.map((root) => serverBinary(join(root, "dist/bin/etcd")));
  return createCluster({
    binary: serverBinary("kvorum"),
    firstBinaries,
    size: roots.length,
    flags: FLAGS,
  });
}

async function makeLeader(cluster: Cluster, member: ClusterMember): Promise<void> {
  const targetID = (await member.client.status(TIMEOUT_MS)).header!.memberId;
  await (await cluster.leader()).client.call(Maintenance.method.moveLeader, { targetID }, TIMEOUT_MS);
  expect(await cluster.leader()).toBe(member);
}

/** Compares the members' keys, hashes, leases and users, and returns them. */
async function expectEqualContents({ members }: Cluster): Promise<unknown> {
  const [first, ...others] = await Promise.all(members.map(({ client }) => readContents(client)));
  expect(others).toEqual([first, first]);
  return first;
}

async function saveSnapshot({ client }: ClusterMember): Promise<string> {
  const file = join(tempFolder(), "snapshot.db");
  await writeFile(file, await Array.fromAsync(client.stream(Maintenance.method.snapshot, {}), ({ blob }) => blob));
  return file;
}

/** Restores a snapshot with a package's etcdutl, and reads it from a member of the same package. */
async function restoredContents(snapshot: string, root: string): Promise<unknown> {
  const member = (await mixedCluster(root)).member(0);
  await run(join(root, "dist/bin/etcdutl"), "snapshot", "restore", snapshot, `--data-dir=${member.dataDir}`);
  await startAll([member], TIMEOUT_MS);
  return readContents(member.client);
}
