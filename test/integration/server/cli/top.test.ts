import { execFile } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Auth, KV, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { Connection } from "#/test/support/clients/raw-connection.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { limitedMember } from "#/test/support/members/limited-member.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

function top({ clientUrl }, ...args: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile(
      join(repositoryRoot, "dist/bin/kvorum"),
      ["top", "--endpoints", clientUrl, ...args],
      (error, stdout, stderr) => resolve(`${error ? `exit ${error.code}: ` : ""}${stdout}${stderr}`),
    );
  });
}
const topJson = async (member, ...args) => JSON.parse(await top(member, "-o", "json", ...args));

function connect({ clientUrl }, address: string) {
  const connection = new Connection(clientUrl, address);
  atEnd(() => connection.close());
  return connection;
}

test("only root sees the names of keys and users, and nothing shows a value", async () => {
  const flags = ["--bcrypt-cost=4", "--warning-unary-request-duration=1ns"];
  const member = (await startCluster({ binary: serverBinary("kvorum"), size: 1, flags })).member(0);
  const { client } = member;
  for (const name of ["root", "alice"]) {
    await client.call(Auth.method.userAdd, { name, password: "pw" });
    await client.call(Auth.method.roleAdd, { name });
    await client.call(Auth.method.userGrantRole, { user: name, role: name });
  }
  await client.call(Auth.method.roleGrantPermission, {
    name: "alice",
    perm: { permType: 2, key: bytes("/hidden/key") },
  });
  await client.call(Auth.method.authEnable, {});
  await client.logIn("alice", "pw");
  for (let i = 0; i < 3; i++) await client.put("/hidden/key", "secret-value");
  await expect(client.put("/denied/key", "secret-value")).rejects.toThrow("permission denied");

  for (const login of [[], ["--user=alice:pw"]])
    expect(await top(member, ...login)).toMatch(/^exit 1: .*Only a user with the root role/);
  const summary = await topJson(member, "--user=root:pw");
  expect(summary.clients).toContainEqual(expect.objectContaining({ user: "alice", address: "127.0.0.1" }));
  expect(summary.mostWritten).toMatchObject({ prefixes: [{ key: "/hidden/" }], keys: [{ key: "/hidden/key" }] });
  expect(summary.largest).toEqual([{ key: "/hidden/key", bytes: 12 }]);
  expect(JSON.stringify(summary) + (await top(member, "--user=root:pw"))).not.toContain("secret-value");

  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  expect(metrics).toMatch(/^kvorum_call_wait_seconds_total\{wait="eventLoop"\} \d+\.\d*[1-9]/m);
  expect(metrics).not.toMatch(/hidden|alice/);
  expect(JSON.parse(member.lineWith('"response type":"/etcdserverpb.KV/Put"')).waits.eventLoop).toMatch(/^[\d.]+ms$/);
});

test("an endpoint that refuses is named with its reason, although another reports", async () => {
  const options = { binary: serverBinary("kvorum"), size: 1, flags: ["--bcrypt-cost=4"] };
  const [open, closed] = [(await startCluster(options)).member(0), (await startCluster(options)).member(0)];
  await closed.client.call(Auth.method.userAdd, { name: "root", password: "pw" });
  await closed.client.call(Auth.method.roleAdd, { name: "root" });
  await closed.client.call(Auth.method.userGrantRole, { user: "root", role: "root" });
  await closed.client.call(Auth.method.authEnable, {});
  expect(await top(open, "--endpoints", closed.clientUrl)).toMatch(
    new RegExp(`^MEMBER [^]*^Warning: ${closed.clientUrl}: .*Only a user with the root role`, "m"),
  );
});

test("JSON calls, streamed lists and watchers count for their clients, and so do unread responses", async () => {
  const member = (await startCluster({ binary: serverBinary("kvorum"), size: 1 })).member(0);
  const body = { key: btoa("/json/key"), value: Buffer.alloc(500_000).toString("base64") };
  const writer = connect(member, "127.0.0.2");
  for (let i = 0; i < 8; i++) await writer.post("/v3/kv/put", Buffer.from(JSON.stringify(body)));
  const all = { key: bytes("/json/"), rangeEnd: bytes("/json0") };
  await connect(member, "127.0.0.3").call(KV.method.rangeStream, all);
  const watching = new AbortController();
  const create = { requestUnion: { case: "createRequest", value: { ...all, startRevision: 1n } } };
  await connect(member, "127.0.0.4").stream(Watch.method.watch, create, watching.signal).next();

  const unread = { cause: "client", client: { user: "", address: "127.0.0.4" } };
  await expect
    .poll(async () => (await topJson(member)).findings, { timeout: 30_000, interval: 1000 })
    .toContainEqual(expect.objectContaining(unread));
  const { clients, mostWritten, mostRead } = await topJson(member);
  const moved = clients.map((row) => [
    row.address,
    row.receivedBytesPerSecond > 1000,
    row.sentBytesPerSecond > 5000,
    row.watches,
  ]);
  expect(moved.toSorted((a, b) => a[0].localeCompare(b[0])).slice(1)).toEqual([
    ["127.0.0.2", true, false, 0],
    ["127.0.0.3", false, true, 0],
    ["127.0.0.4", false, true, 1],
  ]);
  expect([mostWritten.prefixes, mostRead.prefixes]).toMatchObject([
    [{ key: "/json/" }],
    [{ key: "/json/", operation: "list" }],
  ]);
  watching.abort();
  await expect
    .poll(async () => (await topJson(member)).clients.some(({ watches }) => watches !== 0), { timeout: 30_000 })
    .toBe(false);
});

test("a call that a rate limit delays shows that wait", async () => {
  const { member } = await limitedMember([{ prefix: "/a/", requestsPerSecond: 5 }]);
  await Promise.all(Array.from({ length: 12 }, () => member.client.put("/a/key", "value", 30_000)));
  const { slowest, findings } = await topJson(member);
  expect(slowest[0]).toMatchObject({
    method: "Put",
    key: "/a/key",
    waitsMs: { rateLimit: expect.toSatisfy((ms) => ms > 500) },
  });
  expect(findings).toContainEqual(expect.objectContaining({ cause: "rateLimit", members: ["m0"] }));
});

test("a member that is down is the main cause, and one endpoint says whom it leaves out", async () => {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 3 });
  const [first, , last] = cluster.members;
  expect(await top(first)).toMatch(/^This leaves out m1 and m2\.$[^]*Add --cluster/m);
  await last.kill();
  const text = await top(first, "--cluster");
  expect(text).toMatch(
    new RegExp(`^Main cause: ${last.clientUrl} does not respond\\.\n.*connection refused[^]*^m0 [^]*^m1 `, "m"),
  );
  expect(await top(last)).toMatch(/^exit 1: .*connection refused/);
});
