import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startEtcd, startCluster } from "#/test/support/members/start-members.ts";
import { GatewayProcess } from "#/test/support/network/gateway-process.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startProxy } from "#/test/support/members/running-proxy.ts";

const ss = (...args: string[]): string => execFileSync("ss", args, { encoding: "utf8" });

test.each(["etcd", "kvorum"] as const)("the gateway of %s skips a member that is down", async (implementation) => {
  const [stoppedMember, member] = [await startEtcd(tempFolder()), await startEtcd(tempFolder())];
  await stoppedMember.stop();
  const gateway = await startProxy(implementation, "gateway", [stoppedMember.clientUrl, member.clientUrl]);
  await gateway.client.kv.put({ key: bytes("k"), value: bytes("v") });
  expect(member.etcdctl("get", "k")).toBe("k\nv\n");
  // The log arrives through a pipe and the responses over a socket, so a log line may arrive after the response.
  const loggedMessages = (): unknown[] =>
    gateway
      .log()
      .split("\n")
      .filter((line) => line.startsWith("{"))
      .map((line) => (JSON.parse(line) as { msg: string }).msg);
  await expect
    .poll(loggedMessages)
    .toEqual(expect.arrayContaining(["Running: ", "ready to proxy client requests", "deactivated endpoint"]));
  expect(gateway.log()).toContain(stoppedMember.clientUrl.replace("http://", ""));
});

test.each(["etcd", "kvorum"] as const)(
  "the gateway of %s has the kernel's longest accept queue, and keeps both sides of a connection alive after 15 s",
  async (implementation) => {
    const member = await startEtcd(tempFolder());
    const gateway = await startProxy(implementation, "gateway", [member.clientUrl]);
    await gateway.client.kv.put({ key: bytes("k"), value: bytes("v") });
    const [, , backlog] = ss("-Hltn", "src", gateway.address).split(/\s+/);
    expect(backlog).toBe(readFileSync("/proc/sys/net/core/somaxconn", "utf8").trim());
    for (const filter of [
      ["src", gateway.address],
      ["dst", new URL(member.clientUrl).host],
    ])
      await expect.poll(() => ss("-Htno", "state", "established", ...filter)).toMatch(/keepalive,1[0-5]sec/);
  },
);

test("the probes leave no line in the log of a member, with or without TLS, or in the gateway's own", async () => {
  const ca = await TestCA.make(tempFolder(), "authority");
  const tls = { caFile: ca.caFile, ...(await ca.issue("member", ["127.0.0.1"])) };
  const members = [];
  for (const name of ["etcd", "etcd-3.7", "source-3.7"])
    for (const security of [{}, { tls }]) {
      const cluster = await startCluster({ binary: serverBinary(name), size: 1, ...security });
      members.push(cluster.member(0));
    }
  const endpoints = members.map(({ clientUrl }) => clientUrl);
  const gateway = await GatewayProcess.probing(serverBinary("source"), endpoints);
  atEnd(() => gateway[Symbol.asyncDispose]());
  const sizes = members.map(({ logPath }) => readFileSync(logPath, "utf8").length);
  // etcd warns of a TLS handshake that takes 10 s.
  await sleep(12_000);
  await gateway.kill();
  await sleep(500);
  const lines = members.flatMap(({ logPath }, index) => readFileSync(logPath, "utf8").slice(sizes[index]).split("\n"));
  // A member logs its versions and its storage for some seconds after its start.
  expect(lines.filter((line) => /conn|handshake|grpc|127\.0\.0\.1/i.test(line))).toEqual([]);
  expect(lines.length).toBeLessThan(40);
  expect(gateway.count('"msg"')).toBe(2);
});
