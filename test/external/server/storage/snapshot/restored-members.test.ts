import { join } from "node:path";
import { expect, test } from "vitest";
import { Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { initialClusterFlag, type Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { forAll } from "#/test/support/harness/lifetime.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startKvorum, createCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/**
 * The names of three snapshots of one cluster. `users` has the same revision as `first`, and one more user. `later` has
 * a higher revision.
 */
const SNAPSHOTS = ["first", "users", "later"] as const;
type Snapshot = (typeof SNAPSHOTS)[number];

const snapshotFolder = forAll(async () => {
  const folder = tempFolder();
  const server = await startKvorum(join(folder, "data"));
  const save = (name: Snapshot): unknown => server.etcdctl("snapshot", "save", join(folder, name));
  for (let i = 0; i < 10; i++) server.etcdctl("put", `key${String(i)}`, "value");
  save("first");
  server.etcdctl("user", "add", "someone:password");
  save("users");
  for (let i = 0; i < 30; i++) server.etcdctl("put", "later", String(i));
  save("later");
  await server.stop();
  return folder;
});

type Restore = readonly [snapshot: Snapshot, ...flags: string[]] | undefined;

/**
 * Creates a cluster with one member per argument, restored as that argument specifies. A member whose argument is
 * undefined starts without data.
 */
async function restoreCluster(...restores: readonly Restore[]): Promise<Cluster> {
  const cluster = await createCluster({ binary: serverBinary("source"), size: restores.length });
  const initialCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  for (const [index, restore] of restores.entries()) {
    if (!restore) continue;
    const { name, peerUrl, dataDir } = cluster.member(index);
    const [snapshot, ...flags] = restore;
    const file = join(snapshotFolder(), snapshot);
    const memberFlags = ["--name", name, "--initial-advertise-peer-urls", peerUrl, "--initial-cluster", initialCluster];
    const { status, stderr } = kvorumTool(
      "etcdutl",
      "snapshot",
      "restore",
      file,
      "--data-dir",
      dataDir,
      ...memberFlags,
      ...flags,
    );
    expect(status, stderr).toBe(0);
  }
  return cluster;
}

async function hashesAfterWrite(members: readonly ClusterMember[]): Promise<readonly (number | undefined)[]> {
  await members[0]!.client.put("after", "");
  return Promise.all(
    members.map(async ({ client }) => {
      await client.range({ key: Buffer.from("after") });
      return (await client.call(Maintenance.method.hashKV, {})).hash;
    }),
  );
}

const RESTORE_FIRST: Restore = ["first"];
const BUMP_FLAGS = ["--bump-revision", "1000", "--mark-compacted"] as const;

test.each<[string, Restore, Restore]>([
  ["a newer snapshot", RESTORE_FIRST, ["later"]],
  ["an older snapshot", ["later"], RESTORE_FIRST],
  ["a snapshot of the same revision without the users", ["users"], RESTORE_FIRST],
  ["a revision that was not bumped", ["first", ...BUMP_FLAGS], RESTORE_FIRST],
  ["no data", RESTORE_FIRST, undefined],
])(
  "a member that starts from different data than the others (%s) exits and logs the reason, and the others keep serving",
  async (_, majorityRestore, differentRestore) => {
    const cluster = await restoreCluster(majorityRestore, majorityRestore, differentRestore);
    const members = [cluster.member(0), cluster.member(1)];
    await Promise.all(
      members.map((member) => {
        member.start();
        return member.ready();
      }),
    );
    expect(new Set(await hashesAfterWrite(members)).size).toBe(1);
    const differentMember = cluster.member(2);
    differentMember.start();
    await differentMember.ended();
    expect(differentMember.exit).toBe(1);
    expect(differentMember.lastLog()).toContain("started from different initial data");
    expect(new Set(await hashesAfterWrite(members)).size).toBe(1);
  },
);

test("members restored from the same snapshot form a cluster that accepts a new member", async () => {
  const cluster = await restoreCluster(["users"], ["users"], ["users"]);
  await cluster.start();
  expect(new Set(await hashesAfterWrite(cluster.members)).size).toBe(1);
  const driver = new MembershipDriver(cluster);
  await driver.promote(await driver.addLearner());
  expect(new Set(await hashesAfterWrite(cluster.members)).size).toBe(1);
});

test("etcd and Kvorum members form one cluster after each is restored with its own etcdutl", async () => {
  const [etcd, kvorum] = [serverBinary("etcd"), serverBinary("source")];
  const cluster = await createCluster({ binary: etcd, firstBinaries: [etcd, kvorum], size: 3 });
  for (const member of cluster.members) {
    const restore = [
      ["snapshot", "restore", join(snapshotFolder(), "first"), "--data-dir", member.dataDir],
      ["--name", member.name, "--initial-advertise-peer-urls", member.peerUrl, initialClusterFlag(cluster.members)],
    ].flat();
    if (member === cluster.member(1)) expect(kvorumTool("etcdutl", ...restore).status).toBe(0);
    else run(etcdBinary("etcdutl"), restore);
  }
  await cluster.start();
  expect(new Set(await hashesAfterWrite(cluster.members)).size).toBe(1);
});
