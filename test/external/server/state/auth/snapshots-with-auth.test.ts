import { join } from "node:path";
import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { comparableResponse } from "#/test/support/clients/comparable-responses.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const [PEER_PORT = 0] = await freePorts(1);
const PEER_URL = `http://127.0.0.1:${String(PEER_PORT)}`;
const RESTORE_FLAGS = ["--initial-cluster", `default=${PEER_URL}`, "--initial-advertise-peer-urls", PEER_URL];
const START_FLAGS = ["--listen-peer-urls", PEER_URL, ...RESTORE_FLAGS];
const ROOT_LOGIN_FLAGS = ["--user", "root:rootpw"];

/** Creates users, roles and permissions of every kind, and then enables auth. */
function setUpAuth(etcd: ClusterMember): void {
  for (const command of [
    "user add root:rootpw",
    "user grant-role root root",
    "role add root",
    "role add some",
    "role grant-permission some readwrite a --prefix",
    "role grant-permission some read m --from-key",
    "role grant-permission some write b",
    "user add alice:alicepw",
    "user add carol --no-password",
    "user grant-role alice some",
    "user grant-role carol some",
    "put a1 v",
    "auth enable",
  ]) {
    etcd.etcdctl(...command.split(" "));
  }
}

/** Logs in as root and as alice, and returns the responses to calls that depend on the auth state. */
async function observeAuthState({ clientUrl }: ClusterMember): Promise<unknown> {
  const client = new Client({ endpoints: [clientUrl] });
  const login = async (name: string, password: string) => {
    const { token } = await client.auth.authenticate({ name, password });
    return { metadata: { token } };
  };
  const [root, alice] = [await login("root", "rootpw"), await login("alice", "alicepw")];
  const calls = [
    () => client.auth.authStatus({}, root),
    () => client.auth.userList({}, root),
    () => client.auth.userGet({ name: "carol" }, root),
    () => client.auth.roleList({}, root),
    () => client.auth.roleGet({ role: "some" }, alice),
    () => client.kv.range({ key: bytes("a"), rangeEnd: bytes("b") }, alice),
    () => client.kv.put({ key: bytes("m") }, alice),
    () => client.kv.range({ key: bytes("a1") }),
    () => client.auth.authenticate({ name: "alice", password: "x" }),
  ];
  const responses: unknown[] = [];
  for (const make of calls) responses.push((await comparableResponse({ name: "", make }, client)).text);
  client.close();
  return responses;
}

test("users, roles and enabled auth survive a snapshot from etcd to Kvorum and back, a restart and a crash", async () => {
  const etcd = await startEtcd(tempFolder());
  setUpAuth(etcd);
  const expected = await observeAuthState(etcd);
  const [etcdSnapshot, kvorumSnapshot] = [join(tempFolder(), "first.db"), join(tempFolder(), "second.db")];
  etcd.etcdctl(...ROOT_LOGIN_FLAGS, "snapshot", "save", etcdSnapshot);
  await etcd.stop();

  const kvorumDataDir = join(tempFolder(), "ours");
  expect(
    kvorumTool("etcdutl", "snapshot", "restore", etcdSnapshot, "--data-dir", kvorumDataDir, ...RESTORE_FLAGS).status,
  ).toBe(0);
  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    const kvorum = await startKvorum(kvorumDataDir, ...START_FLAGS);
    expect(await observeAuthState(kvorum)).toEqual(expected);
    kvorum.signal(signal);
    await kvorum.ended();
  }
  const kvorum = await startKvorum(kvorumDataDir, ...START_FLAGS);
  kvorum.etcdctl(...ROOT_LOGIN_FLAGS, "snapshot", "save", kvorumSnapshot);
  await kvorum.stop();

  const etcdDataDir = join(tempFolder(), "back");
  run(etcdBinary("etcdutl"), ["snapshot", "restore", kvorumSnapshot, "--data-dir", etcdDataDir, ...RESTORE_FLAGS]);
  expect(await observeAuthState(await startEtcd(etcdDataDir, ...START_FLAGS))).toEqual(expected);
});
