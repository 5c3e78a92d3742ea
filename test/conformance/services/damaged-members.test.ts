import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test, type TestContext } from "vitest";
import { must } from "../../../server/base/assert.ts";
import { Client } from "../../../server/client/client.ts";
import { Cluster as ClusterService, KV } from "../../../server/proto/gen/rpc_pb.js";
import { releasedEtcdBinaries } from "../../../tools/programs/etcd-binaries.ts";
import { bytes } from "../../support/clients/etcd-client.ts";
import { Cluster } from "../../support/members/cluster.ts";
import { agreedLeader, makeLeader } from "../../support/members/leadership.ts";
import { serverBinary } from "../../support/members/server-binary.ts";
import { flipBit } from "../../support/storage/damaged-files.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import { startProxy } from "../proxy/running-proxy.ts";

const GO_CLIENT = { "client-api-version": "3.6" };
const large = (text: string): string => text.padEnd(4000, ".");

/** Starts three members. The first has a damaged value of `k/0` at revision 2, and the second of `k/1` at revision 3. */
async function damagedCluster({ onTestFinished }: TestContext): Promise<Cluster> {
  const flags = ["--snapshot-count=10", "--snapshot-catchup-entries=5"];
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 3, flags });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  for (const index of [0, 1]) await cluster.member(2).client.put(`k/${index}`, large(`value ${index}`), 30_000);
  await agreedLeader(cluster.members);
  // A restart empties the caches.
  await Promise.all(cluster.members.map((member) => member.stop()));
  await cluster.start();
  await agreedLeader(cluster.members);
  for (const index of [0, 1]) flipBit(cluster.member(index).dataDir, ".val", `value ${index}`);
  await Promise.all([0, 1].map((index) => cluster.member(index).logged("found damaged data")));
  return cluster;
}

async function etcdctl(cluster: Cluster, ...args: readonly string[]): Promise<string> {
  const flags = [`--endpoints=${cluster.endpointsFlag}`, "--dial-timeout=30s", "--command-timeout=30s"];
  return (await promisify(execFile)(join(releasedEtcdBinaries(), "etcdctl"), [...flags, ...args])).stdout;
}

test.concurrent(
  "two damaged members send etcd's client to the intact one, keep voting, and restart",
  async (context) => {
    const cluster = await damagedCluster(context);
    const all = `k/0\n${large("value 0")}\nk/1\n${large("value 1")}\n`;
    for (let round = 0; round < 3; round++) expect(await etcdctl(cluster, "get", "--prefix", "k/")).toBe(all);
    for (const index of [0, 1]) {
      const member = cluster.member(index);
      const refused = member.client.call(KV.method.put, { key: bytes(`k/${index}`), prevKv: true }, 30_000, GO_CLIENT);
      await expect(refused).rejects.toThrow("there is no connection available");
      await member.logged("saved the key index");
      await member.kill();
    }
    await cluster.start();
    await agreedLeader(cluster.members);
    expect(await etcdctl(cluster, "get", "--prefix", "k/")).toBe(all);
    expect(await etcdctl(cluster, "put", "--prev-kv", "k/0", "new")).toBe(`OK\nk/0\n${large("value 0")}\n`);
    await cluster.member(2).kill();
    await agreedLeader(cluster.members.slice(0, 2));
    expect(await etcdctl(cluster, "put", "other", "1")).toBe("OK\n");
  },
);

test.concurrent(
  "a watch that needs a damaged previous value moves, and its stream keeps every place",
  async (context) => {
    const cluster = await damagedCluster(context);
    const [member, intact] = [cluster.member(0), cluster.member(2).client];
    const client = new Client({ endpoints: [member.clientUrl] });
    context.onTestFinished(() => client.close());
    const stream = client.watch.watch({ metadata: GO_CLIENT });
    const responses = stream[Symbol.asyncIterator]();
    for (const value of [
      { watchId: 1n, key: bytes("k/0"), prevKv: true },
      { watchId: 2n, key: bytes("quiet") },
    ]) {
      await stream.send({ requestUnion: { case: "createRequest", value } });
      await responses.next();
    }
    for (const value of ["4", "5"]) await intact.put("other", value, 30_000);
    await intact.call(KV.method.compact, { revision: 5n }, 30_000);
    await intact.put("k/0", "new", 30_000);
    expect([(await responses.next()).value, (await responses.next()).value]).toMatchObject([
      { watchId: 1n, header: { revision: 5n }, events: [], canceled: false },
      { watchId: 2n, header: { revision: 6n }, events: [], canceled: false },
    ]);
    await expect(responses.next()).rejects.toThrow("try another one: its copy of a record");
  },
);

test.concurrent("damaged leaders pass leadership on until the intact member sends a snapshot", async (context) => {
  const cluster = await damagedCluster(context);
  const voters = [...cluster.members];
  const intact = cluster.member(2);
  for (let count = 0; count < 30; count++) await intact.client.put("other", String(count), 30_000);
  await makeLeader(voters, cluster.member(0));
  const learner = await cluster.add(async (peerUrl) => {
    await waitUntil("the learner is added", () =>
      intact.client.call(ClusterService.method.memberAdd, { peerURLs: [peerUrl], isLearner: true }, 30_000),
    );
    return voters;
  });
  learner.start();
  const range = { key: bytes("k/"), rangeEnd: bytes("k0"), serializable: true };
  await learner.ready();
  const { kvs } = await learner.client.range(range, 30_000);
  expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual([large("value 0"), large("value 1")]);
  expect(must(intact.lineWith("sending database snapshot"))).toContain("index");
  expect(voters.map(({ isRunning }) => isRunning)).toEqual([true, true, true]);
});

test("the gRPC proxy opens a watch on another member if the first cannot read a previous value", async (context) => {
  const cluster = await damagedCluster(context);
  const { client } = await startProxy("kvorum", "grpc-proxy", cluster.endpoints);
  const stream = client.watch.watch();
  const responses = stream[Symbol.asyncIterator]();
  // Each range has its own upstream watch, and the endpoints are used round-robin.
  const ends = ["k/2", "k/3", "k/4"];
  for (const end of ends) {
    await stream.send({ requestUnion: { case: "createRequest", value: { key: bytes("k/"), rangeEnd: bytes(end) } } });
    await responses.next();
  }
  await cluster.member(2).client.call(KV.method.deleteRange, { key: bytes("k/"), rangeEnd: bytes("k0") }, 30_000);
  for (const _ of ends) expect((await responses.next()).value).toMatchObject({ canceled: false, events: [{}, {}] });
});
