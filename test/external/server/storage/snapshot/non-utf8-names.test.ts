import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Client as GrpcClient, credentials } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { Auth } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/** The names under which Kvorum lists the single bytes 0xfe, 0xff and 0xfd, which are not valid UTF-8. */
const [USER_FE, USER_FF, ROLE_FD] = ["\uFFFDfe", "\uFFFDff", "\uFFFDfd"];

function clusterOfOne(server: string, flags: readonly string[] = []): Promise<Cluster> {
  return createCluster({ binary: serverBinary(server), size: 1, flags });
}

async function sendRawAuthRequest({ clientUrl }: ClusterMember, method: string, hex: string): Promise<void> {
  const rawClient = new GrpcClient(new URL(clientUrl).host, credentials.createInsecure());
  const error = await new Promise((resolve) => {
    rawClient.makeUnaryRequest(
      `/etcdserverpb.Auth/${method}`,
      (text) => Buffer.from(text, "hex"),
      String,
      hex,
      resolve,
    );
  });
  rawClient.close();
  expect(error).toBeNull();
}

/**
 * Starts etcd 3.6 with one key, the users "a", 0xfe and 0xff, and the role 0xfd, which is granted to "a". Its Raft log
 * is compacted, so a member that joins needs a snapshot.
 */
async function startEtcd36(): Promise<Cluster> {
  const snapshots = ["--snapshot-count=2", "--snapshot-catchup-entries=1"];
  const cluster = await clusterOfOne("etcd", ["--strict-reconfig-check=false", "--bcrypt-cost=4", ...snapshots]);
  await cluster.start();
  const etcd = cluster.member(0);
  for (const name of ["61", "fe", "ff"]) await sendRawAuthRequest(etcd, "UserAdd", `0a01${name}120161`);
  await sendRawAuthRequest(etcd, "RoleAdd", "0a01fd");
  await sendRawAuthRequest(etcd, "UserGrantRole", "0a01611201fd");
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

const FULL_CONTENTS = { keys: 1n, users: ["a", USER_FE, USER_FF], roles: [ROLE_FD], granted: [ROLE_FD] };

function readWarnings({ logPath }: ClusterMember): unknown[] {
  const lines = readFileSync(logPath, "utf8").split("\n");
  return lines.filter((line) => line.includes("not valid UTF-8")).map((line): unknown => JSON.parse(line));
}

const WARNING = { level: "warn", users: [USER_FE, USER_FF], roles: [ROLE_FD] };

function saveSnapshot({ clientUrl }: ClusterMember): string {
  const file = join(tempFolder(), "saved.db");
  run(etcdBinary("etcdctl"), ["--endpoints", clientUrl, "snapshot", "save", file]);
  return file;
}

async function restoreAndStart(server: "source-3.7" | "etcd-3.7", file: string): Promise<ClusterMember> {
  const member = (await clusterOfOne(server)).member(0);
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
  const kvorum = await restoreAndStart("source-3.7", file);
  await kvorum.ready();
  expect(await readContents(kvorum)).toEqual(FULL_CONTENTS);
  expect(readWarnings(kvorum)).toMatchObject([WARNING]);
  const crashingEtcd = await restoreAndStart("etcd-3.7", file);
  await expect(crashingEtcd.ready()).rejects.toThrow("exited");
  expect(readFileSync(crashingEtcd.logPath, "utf8")).toContain("failed to unmarshal 'authpb.User'");

  for (const name of [USER_FE, USER_FF]) await kvorum.client.call(Auth.method.userDelete, { name });
  await kvorum.client.call(Auth.method.roleDelete, { role: ROLE_FD });
  const repaired = await restoreAndStart("etcd-3.7", saveSnapshot(kvorum));
  await repaired.ready();
  expect(await readContents(repaired)).toEqual({ keys: 1n, users: ["a"], roles: [], granted: [] });
});

test("a member that receives a snapshot with non-UTF-8 names stays consistent with etcd 3.6, also after a restart", async () => {
  const cluster = await startEtcd36();
  const driver = new MembershipDriver(cluster);
  const kvorum = await driver.add({ isLearner: true, binary: serverBinary("source-3.7") });
  await kvorum.logged("applied snapshot");
  await driver.promote(kvorum);
  expect(await readContents(kvorum)).toEqual(FULL_CONTENTS);
  expect(readWarnings(kvorum)).toMatchObject([WARNING]);

  await sendRawAuthRequest(cluster.member(0), "UserGrantRole", "0a01fe1201fd");
  await sendRawAuthRequest(cluster.member(0), "UserDelete", "0a01ff");
  await kvorum.stop();
  await cluster.start();
  await expect.poll(() => readContents(kvorum)).toEqual({ ...FULL_CONTENTS, users: ["a", USER_FE] });
  expect((await kvorum.client.call(Auth.method.userGet, { name: USER_FE })).roles).toEqual([ROLE_FD]);
});
