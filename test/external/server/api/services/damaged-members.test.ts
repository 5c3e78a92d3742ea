import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { damagedCluster, valueOf } from "#/test/support/members/damaged-cluster.ts";
import { agreedLeader, makeLeader } from "#/test/support/members/leadership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startProxy } from "#/test/support/members/running-proxy.ts";

const COMPARE_BOTH = `value("k/0") = "${valueOf(0)}"\nvalue("k/1") = "${valueOf(1)}"\n\nput result equal\n\n\n`;
const PAIRS = [0, 1, 2].map((number) => `k/${number}\n${valueOf(number)}\n`);

/** Runs etcdctl with one member as its only endpoint. A run that does not end by itself is killed. */
function run({ clientUrl }: ClusterMember, args: readonly string[]) {
  const flags = [`--endpoints=${clientUrl}`, "--dial-timeout=30s", "--command-timeout=30s"];
  return promisify(execFile)(join(releasedEtcdBinaries(), "etcdctl"), [...flags, ...args], { timeout: 30_000 });
}

async function etcdctl(member: ClusterMember, args: readonly string[], input = ""): Promise<string> {
  const running = run(member, args);
  running.child.stdin?.end(input);
  return (await running).stdout;
}

/** Returns what a watch has printed once it has printed `last`, or once it has ended. */
async function watch(member: ClusterMember, args: readonly string[], last: string): Promise<string> {
  const running = run(member, ["watch", ...args]);
  let output = "";
  must(running.child.stdout).on("data", (text: string) => (output += text).includes(last) && running.child.kill());
  const { stdout, stderr } = await running.catch((error: { stdout: string; stderr: string }) => error);
  return stdout + stderr;
}

test.concurrent("two damaged members apply a comparison with both values, also after a restart", async (context) => {
  const cluster = await damagedCluster(context, { damagedKeys: [0, 1] });
  const damaged = cluster.members.slice(0, 2);
  for (const member of damaged) await member.logged("saved the key index");
  expect(await etcdctl(cluster.member(2), ["txn"], COMPARE_BOTH)).toContain("SUCCESS");
  for (const member of damaged) expect(await etcdctl(member, ["get", "result"])).toBe("result\nequal\n");
  await Promise.all(damaged.map((member) => member.kill()));
  await cluster.start();
  await cluster.member(2).kill();
  await agreedLeader(damaged);
  expect(await etcdctl(cluster.member(0), ["txn"], COMPARE_BOTH)).toContain("SUCCESS");
  for (const member of damaged) expect(await etcdctl(member, ["get", "--prefix", "k/"])).toBe(PAIRS.join(""));
});

test.concurrent("three damaged members each serve snapshots, history and previous values", async (context) => {
  const cluster = await damagedCluster(context, { damagedKeys: [0, 1, 2] });
  for (const [number, member] of cluster.members.entries()) {
    const file = join(member.folder, "snapshot.db");
    await etcdctl(member, ["snapshot", "save", file]);
    const status = await promisify(execFile)(join(releasedEtcdBinaries(), "etcdutl"), ["snapshot", "status", file]);
    expect(status.stdout).toMatch(/^\w+, 4, 3, /);
    const history = await watch(member, ["--prefix", "k/", "--rev=1"], valueOf(2));
    expect(history, `member ${number}`).toBe(PAIRS.map((pair) => `PUT\n${pair}`).join(""));
  }
  const events = watch(cluster.member(0), ["k/0", "--prev-kv", "--rev=5"], "new\n");
  await cluster.member(1).client.put("k/0", "new", 30_000);
  expect(await events).toBe(`PUT\n${PAIRS[0]}k/0\nnew\n`);
});

test.concurrent("etcd's client gets a final error if only an etcd member has the record", async (context) => {
  const cluster = await damagedCluster(context, { damagedKeys: [0, 0], third: serverBinary("etcd") });
  const [member, etcd] = [cluster.member(0), cluster.member(2)];
  for (const args of [["snapshot", "save", join(member.folder, "snapshot.db")], ["get", "k/0"], ["txn"]]) {
    const failure = await etcdctl(member, args, args[0] === "txn" ? COMPARE_BOTH : "").catch((error) => error);
    expect(failure, args[0]).toMatchObject({ killed: false, stderr: expect.stringContaining("code = DataLoss") });
  }
  await etcd.client.put("k/0", "new", 30_000);
  const output = await watch(member, ["k/0", "--prev-kv", "--rev=5"], "new\n");
  expect(output).toContain("Error: watch is canceled by the server");
});

test.concurrent("damaged members that cannot apply an entry keep the quorum of an etcd member", async (context) => {
  const cluster = await damagedCluster(context, { damagedKeys: [0, 0], third: serverBinary("etcd") });
  const [damaged, etcd] = [cluster.members.slice(0, 2), cluster.member(2)];
  await makeLeader(cluster.members, cluster.member(0));
  expect(await etcdctl(etcd, ["txn"], COMPARE_BOTH)).toContain("SUCCESS");
  for (const member of damaged) await member.logged("sending clients away");
  await context.expect.poll(async () => (await cluster.leader()).name).toBe(etcd.name);
  await cluster.member(0).stop();
  expect(cluster.member(0).lastLog(3)).not.toContain('"fatal"');
  expect(cluster.member(0).exit).not.toBe("SIGKILL");
  expect(await etcdctl(etcd, ["put", "other", "1"])).toBe("OK\n");
});

test("the gRPC proxy opens a watch on another member if the first cannot get a previous value", async (context) => {
  const cluster = await damagedCluster(context, { damagedKeys: [0, 0], third: serverBinary("etcd") });
  const { client } = await startProxy("kvorum", "grpc-proxy", cluster.endpoints);
  const stream = client.watch.watch();
  const responses = stream[Symbol.asyncIterator]();
  // Each range has its own upstream watch, and the endpoints are used round-robin.
  const ends = ["k/3", "k/4", "k/5"];
  for (const end of ends) {
    await stream.send({ requestUnion: { case: "createRequest", value: { key: bytes("k/"), rangeEnd: bytes(end) } } });
    await responses.next();
  }
  await cluster.member(2).client.call(KV.method.deleteRange, { key: bytes("k/"), rangeEnd: bytes("k0") }, 30_000);
  for (const _ of ends) expect((await responses.next()).value).toMatchObject({ canceled: false, events: [{}, {}, {}] });
});
