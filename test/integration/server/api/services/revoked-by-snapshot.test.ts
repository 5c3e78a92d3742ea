import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { Auth } from "#/server/lib/proto/gen/rpc_pb.js";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { enableAuthentication, TOKEN_KINDS, tokenFlags } from "#/test/support/members/authentication.ts";
import { makeLeader } from "#/test/support/members/leadership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { TcpProxy } from "#/test/support/network/tcp-proxy.ts";
import { connect, under, watch } from "./access-fixture.ts";

test.each(TOKEN_KINDS)("a member that learns of new passwords from a snapshot ends their %s tokens", async (tokens) => {
  // Otherwise a member that has been cut off may end its streams to send their clients away.
  const flags = [
    ...tokenFlags(tokens, tempFolder()),
    "--feature-gates=ClientRedirect=false",
    "--snapshot-count=10",
    "--snapshot-catchup-entries=5",
  ];
  const proxies: TcpProxy[] = [];
  let isCutOff = false;
  const advertisedPeerPort = async (index: number, port: number): Promise<number> => {
    const proxy = await TcpProxy.start(port, (connection) => void (index === 2 && isCutOff && connection.cut()));
    onTestFinished(() => proxy.stop());
    proxies.push(proxy);
    return proxy.port;
  };
  const cluster = await startCluster({ binary: serverBinary("source-3.7"), size: 3, flags, advertisedPeerPort });
  const [leader, follower] = [cluster.member(0), cluster.member(2)];
  await enableAuthentication(cluster.members);
  await makeLeader(cluster.members, leader);
  const root = connect(leader.clientUrl, "root");
  const client = new Client({ endpoints: [follower.clientUrl], keepalive: { timeMs: 600_000, timeoutMs: 600_000 } });
  onTestFinished(() => client.close());
  const addUser = async (name: string): Promise<void> => {
    await root.auth.userAdd({ name, password: "secret" });
    await root.auth.userGrantRole({ user: name, role: "root" });
  };
  const names = ["changed", "recreated", "unchanged"];
  for (const name of names) await addUser(name);
  const sessions = [];
  for (const name of names) {
    const { token } = await follower.client.call(Auth.method.authenticate, { name, password: "secret" });
    sessions.push({ login: { metadata: { token } }, seen: await watch(client, { metadata: { token } }, "a") });
  }

  follower.signal("SIGSTOP");
  isCutOff = true;
  for (const proxy of proxies) proxy.cutAll();
  const fill = async (): Promise<void> => {
    for (let write = 0; write < 50; write++) await root.kv.put({ key: Buffer.from("fill") });
  };
  await fill();
  await root.auth.userChangePassword({ name: "changed", password: "new" });
  await root.auth.userDelete({ name: "recreated" });
  await addUser("recreated");
  await root.kv.put({ key: under("a").key, value: Buffer.from("later") });
  await fill();
  isCutOff = false;
  follower.signal("SIGCONT");
  await follower.logged("applied snapshot");

  const ended = [expect.stringContaining("password has changed")];
  await expect.poll(() => sessions.map(({ seen }) => seen)).toEqual([ended, ended, ["later"]]);
  for (const { login } of sessions.slice(0, 2))
    await expect(client.auth.userList({}, login)).rejects.toThrow(/invalid auth token|auth store is old/);
  if (tokens === "simple") await client.auth.userList({}, sessions[2]!.login);
});
