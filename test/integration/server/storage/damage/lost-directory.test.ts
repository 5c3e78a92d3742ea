import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test, type TestContext } from "vitest";
import { Auth, Lease, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { filesEndingWith } from "#/test/support/storage/damaged-files.ts";
import { LoneMember, NO_FLUSH } from "./lone-member.ts";

const LOSS_LINE = "this member has lost its files";
const LARGE = "large".padEnd(4000, ".");
const remove = (path: string): void => rmSync(path, { recursive: true });

async function loneMember(context: TestContext): Promise<LoneMember> {
  const member = await LoneMember.create();
  context.onTestFinished(() => member.cluster.destroy());
  return member;
}

async function probe({ clientUrl }: ClusterMember, path: string): Promise<number> {
  return (await fetch(`${clientUrl}${path}`, { headers: { Connection: "close" } })).status;
}

async function readSnapshot({ client }: ClusterMember): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(client.stream(Maintenance.method.snapshot, {}), ({ blob }) => blob));
}

/** Saves a snapshot, stops the member, and starts it on a restore of that snapshot. */
async function restartFromSnapshot({ server }: LoneMember): Promise<void> {
  const file = join(server.folder, "snapshot.db");
  await writeFile(file, await readSnapshot(server));
  await server.stop();
  rmSync(server.dataDir, { recursive: true, force: true });
  const { name, peerUrl, dataDir } = server;
  const flags = [`--name=${name}`, `--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const etcdutl = join(repositoryRoot, "dist/bin/etcdutl");
  await promisify(execFile)(etcdutl, ["snapshot", "restore", file, `--data-dir=${dataDir}`, ...flags]);
  server.start();
  await server.ready();
}

test.concurrent.for<[string, (dataDir: string, wal: string) => void]>([
  ["its data directory is removed", remove],
  ["its separate WAL directory is removed", (_, wal) => remove(wal)],
  ["its WAL's segments are deleted", (_, wal) => filesEndingWith(wal, ".wal").forEach(remove)],
])("a member acknowledges nothing and still saves a snapshot after %s", async ([, lose], context) => {
  const member = await loneMember(context);
  const { server } = member;
  const wal = join(server.folder, "wal");
  await (await member.start(`--wal-dir=${wal}`)).put({ small: "1", large: LARGE });
  const { ID } = await server.client.call(Lease.method.leaseGrant, { TTL: 600n });
  await server.client.hashKv(0n);
  lose(server.dataDir, wal);
  await server.logged(LOSS_LINE, 5000);
  await expect(member.put({ late: "1" })).rejects.toThrow("server stopped");
  await expect(member.readAll()).rejects.toThrow("server stopped");
  const renewal = await member.call("lease/keepalive", { ID: String(ID) }).catch(() => ({}));
  expect(renewal).not.toHaveProperty("result");
  expect([await probe(server, "/readyz"), await probe(server, "/health"), await probe(server, "/livez")]).toEqual([
    503, 503, 200,
  ]);
  expect(await (await fetch(`${server.clientUrl}/metrics`)).text()).toMatch(/\nkvorum_damaged_files [1-9]/);
  await restartFromSnapshot(member);
  expect(await member.readAll()).toEqual({ small: "1", large: LARGE });
});

test.concurrent("a snapshot has the large values that the member has never read", async (context) => {
  const member = await loneMember(context);
  await (await member.start()).put({ large: LARGE });
  await context.expect.poll(() => filesEndingWith(member.server.dataDir, ".val")).not.toEqual([]);
  await member.server.client.call(Maintenance.method.defragment, {});
  remove(member.server.dataDir);
  await member.server.logged(LOSS_LINE, 5000);
  await restartFromSnapshot(member);
  expect(await member.readAll()).toEqual({ large: LARGE });
});

test.concurrent("a member whose store fails after the loss saves the last state of that store", async (context) => {
  const member = await loneMember(context);
  await member.start(NO_FLUSH);
  // These fill the first value file.
  const stored = "1".repeat(900_000);
  for (let count = 0; count < 5; count++) await member.put({ stored });
  await member.server.client.call(Maintenance.method.hash, {});
  await member.put({ needsNewFile: "1" });
  remove(member.server.dataDir);
  await restartFromSnapshot(member);
  expect(await member.readAll()).toEqual({ stored });
});

test.concurrent("a member leaves the directory that has replaced its own alone, also at its stop", async (context) => {
  const member = await loneMember(context);
  const { server } = member;
  await (await member.start()).put({ key: "1" });
  renameSync(server.dataDir, `${server.dataDir}.old`);
  for (const name of ["wal", "lock/owner"]) mkdirSync(join(server.dataDir, "member", name), { recursive: true });
  const before = readdirSync(server.dataDir, { recursive: true });
  await server.logged(LOSS_LINE, 5000);
  await expect(member.put({ late: "1" })).rejects.toThrow("server stopped");
  await server.stop();
  expect(readdirSync(server.dataDir, { recursive: true })).toEqual(before);
  remove(server.dataDir);
  renameSync(`${server.dataDir}.old`, server.dataDir);
  expect(await (await member.start()).readAll()).toEqual({ key: "1" });
});

test.concurrent("root can log in with a password for the snapshot of a sole member", async (context) => {
  const member = await loneMember(context);
  const { client } = member.server;
  await (await member.start("--bcrypt-cost=4")).put({ key: "1" });
  await client.call(Auth.method.userAdd, { name: "root", password: "secret" });
  await client.call(Auth.method.userGrantRole, { user: "root", role: "root" });
  await client.call(Auth.method.authEnable, {});
  remove(member.server.dataDir);
  await member.server.logged(LOSS_LINE, 5000);
  await expect(client.logIn("root", "wrong")).rejects.toThrow("authentication failed");
  await client.logIn("root", "secret");
  expect((await readSnapshot(member.server)).includes("root")).toBe(true);
});

test.concurrent.for(["leader", "follower"])(
  "a %s that has lost its files counts in no quorum",
  async (role, context) => {
    const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 3 });
    context.onTestFinished(() => cluster.destroy());
    await cluster.start();
    const statuses = await Promise.all(cluster.members.map(({ client }) => client.status()));
    const index = statuses.findIndex(({ header, leader }) => (header?.memberId === leader) === (role === "leader"));
    const [lost, first, second] = [0, 1, 2].map((offset) => cluster.member((index + offset) % 3));
    remove(lost.dataDir);
    await lost.logged(LOSS_LINE, 5000);
    const lostId = statuses[index].header.memberId;
    await context.expect.poll(async () => (await first.client.status()).leader).not.toBeOneOf([0n, lostId]);
    await first.client.put("key", "with two members", 20_000);
    expect(await probe(lost, "/readyz")).toBe(503);
    await expect(lost.client.put("key", "through the lost member", 2000)).rejects.toThrow(/./);
    await second.kill();
    await expect(first.client.put("key", "on one disk", 3000)).rejects.toThrow(/./);
    expect((await lost.client.status()).errors).toContain("etcdserver: no leader");
    await lost.stop();
    expect(lost.exit).not.toBe("SIGKILL");
  },
);
