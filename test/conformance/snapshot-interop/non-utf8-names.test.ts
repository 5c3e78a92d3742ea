import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Client as GrpcClient, credentials } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { Auth } from "../../../server/proto/gen/rpc_pb.js";
import { Cluster, type ClusterMember } from "../../support/cluster.ts";
import { etcdBinary, run } from "../../support/etcd-binaries.ts";
import { bytes } from "../../support/etcd-client.ts";
import { MembershipDriver } from "../../support/etcd-membership.ts";
import { kvorumTool } from "../../support/kvorum-tool.ts";
import { serverBinary } from "../../support/server-binary.ts";
import { tempFolder } from "../../support/temp-folder.ts";

/** The names under which Kvorum lists the single bytes 0xfe, 0xff and 0xfd, which are not valid UTF-8. */
const [FE, FF, FD] = ["\uFFFDfe", "\uFFFDff", "\uFFFDfd"];

async function createCluster(server: string, flags: readonly string[] = []): Promise<Cluster> {
  const cluster = await Cluster.create({ binary: serverBinary(server), size: 1, flags });
  onTestFinished(() => cluster.destroy());
  return cluster;
}

async function send({ clientUrl }: ClusterMember, method: string, hex: string): Promise<void> {
  const raw = new GrpcClient(new URL(clientUrl).host, credentials.createInsecure());
  const error = await new Promise((resolve) => {
    raw.makeUnaryRequest(`/etcdserverpb.Auth/${method}`, (text) => Buffer.from(text, "hex"), String, hex, resolve);
  });
  raw.close();
  expect(error).toBeNull();
}

/**
 * Starts etcd 3.6 with one key, the users a, 0xfe and 0xff, and the role 0xfd, which is granted to a. A member that
 * joins it needs a snapshot.
 */
async function startEtcd36(): Promise<Cluster> {
  const snapshots = ["--snapshot-count=2", "--snapshot-catchup-entries=1"];
  const cluster = await createCluster("etcd", ["--strict-reconfig-check=false", "--bcrypt-cost=4", ...snapshots]);
  await cluster.start();
  const etcd = cluster.member(0);
  for (const name of ["61", "fe", "ff"]) await send(etcd, "UserAdd", `0a01${name}120161`);
  await send(etcd, "RoleAdd", "0a01fd");
  await send(etcd, "UserGrantRole", "0a01611201fd");
  for (const value of ["1", "2", "3", "4"]) await etcd.client.put("k", value);
  return cluster;
}

async function readContents({ client }: ClusterMember): Promise<object> {
  return {
    keys: (await client.range({ key: bytes("k") }, 10_000)).count,
    users: (await client.call(Auth.method.userList, {})).users,
    roles: (await client.call(Auth.method.roleList, {})).roles,
    granted: (await client.call(Auth.method.userGet, { name: "a" })).roles,
  };
}

const FULL_CONTENTS = { keys: 1n, users: ["a", FE, FF], roles: [FD], granted: [FD] };

function readWarnings({ logPath }: ClusterMember): unknown[] {
  const lines = readFileSync(logPath, "utf8").split("\n");
  return lines.filter((line) => line.includes("not valid UTF-8")).map((line): unknown => JSON.parse(line));
}

const WARNING = { level: "warn", users: [FE, FF], roles: [FD] };

function saveSnapshot({ clientUrl }: ClusterMember): string {
  const file = join(tempFolder(), "saved.db");
  run(etcdBinary("etcdctl"), ["--endpoints", clientUrl, "snapshot", "save", file]);
  return file;
}

async function restoreAndStart(server: "source-3.7" | "etcd-3.7", file: string): Promise<ClusterMember> {
  const member = (await createCluster(server)).member(0);
  const { name, dataDir, peerUrl } = member;
  const memberFlags = [
    `--name=${name}`,
    `--initial-cluster=${name}=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  const args = ["snapshot", "restore", file, `--data-dir=${dataDir}`, ...memberFlags];
  if (server === "etcd-3.7") run(etcdBinary("etcdutl"), args);
  else expect(kvorumTool("etcdutl", ...args)).toMatchObject({ status: 0 });
  member.start();
  return member;
}

test("Kvorum serves a snapshot with non-UTF-8 names that crashes etcd 3.7, and etcd 3.7 accepts the data once those names are deleted", async () => {
  const file = saveSnapshot((await startEtcd36()).member(0));
  const ours = await restoreAndStart("source-3.7", file);
  await ours.ready();
  expect(await readContents(ours)).toEqual(FULL_CONTENTS);
  expect(readWarnings(ours)).toMatchObject([WARNING]);
  const theirs = await restoreAndStart("etcd-3.7", file);
  await expect(theirs.ready()).rejects.toThrow("ended");
  expect(readFileSync(theirs.logPath, "utf8")).toContain("failed to unmarshal 'authpb.User'");

  for (const name of [FE, FF]) await ours.client.call(Auth.method.userDelete, { name });
  await ours.client.call(Auth.method.roleDelete, { role: FD });
  const repaired = await restoreAndStart("etcd-3.7", saveSnapshot(ours));
  await repaired.ready();
  expect(await readContents(repaired)).toEqual({ keys: 1n, users: ["a"], roles: [], granted: [] });
});

test("a member that receives a snapshot with non-UTF-8 names stays consistent with etcd 3.6, also after a restart", async () => {
  const cluster = await startEtcd36();
  const driver = new MembershipDriver(cluster);
  const ours = await driver.add({ isLearner: true, binary: serverBinary("source-3.7") });
  await ours.logged("applied snapshot");
  await driver.promote(ours);
  expect(await readContents(ours)).toEqual(FULL_CONTENTS);
  expect(readWarnings(ours)).toMatchObject([WARNING]);

  await send(cluster.member(0), "UserGrantRole", "0a01fe1201fd");
  await send(cluster.member(0), "UserDelete", "0a01ff");
  await ours.stop();
  await cluster.start();
  await expect.poll(() => readContents(ours)).toEqual({ ...FULL_CONTENTS, users: ["a", FE] });
  expect((await ours.client.call(Auth.method.userGet, { name: FE })).roles).toEqual([FD]);
});
