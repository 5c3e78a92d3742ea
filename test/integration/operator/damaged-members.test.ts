import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { changeFeed } from "../../../operator/etcd/change-feed.ts";
import { hexId } from "../../../operator/types/hex-id.ts";
import { Client } from "../../../server/client/client.ts";
import { Cluster } from "../../support/members/cluster.ts";
import { agreedLeader } from "../../support/members/leadership.ts";
import { serverBinary } from "../../support/members/server-binary.ts";
import { findText, flipBit } from "../../support/storage/damaged-files.ts";
import { waitUntil } from "../../support/time/wait-until.ts";

const large = (index: number): string => `value ${index}`.padEnd(4000, ".");

/** Starts two members. Each of the given ones has a damaged value of the key that has its index as the name. */
async function damagedCluster(damaged: readonly number[]): Promise<Cluster> {
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 2 });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  for (const index of damaged) await cluster.member(0).client.put(String(index), large(index), 30_000);
  for (const index of damaged)
    await waitUntil("the value is stored", () => findText(cluster.member(index).dataDir, ".val", `value ${index}`));
  // A restart empties the caches.
  await Promise.all(cluster.members.map((member) => member.stop()));
  await cluster.start();
  await agreedLeader(cluster.members);
  for (const index of damaged) flipBit(cluster.member(index).dataDir, ".val", `value ${index}`);
  await Promise.all(damaged.map((index) => cluster.member(index).logged("found damaged data")));
  return cluster;
}

/** Acts as the client Service, which gives each new connection to the next member. Returns its URL. */
async function startService({ members }: Cluster): Promise<string> {
  let connections = 0;
  const server = createServer((socket) => {
    const { hostname, port } = new URL(members[connections++ % members.length].clientUrl);
    const upstream = connect(Number(port), hostname).on("error", () => socket.destroy());
    socket.on("error", () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("the archiver's watch leaves a member that cannot read a change", async () => {
  const cluster = await damagedCluster([0]);
  const { header } = await cluster.member(1).client.hashKv(0n);
  const feed = changeFeed({ endpoints: [await startService(cluster)] }, hexId(header.clusterId));
  onTestFinished(() => feed.close());
  const firstValue = async () => {
    for await (const item of feed.watch(2, new AbortController().signal))
      if (item.kind === "Changes" && item.changes[0]) return Buffer.from(item.changes[0].value).toString();
    return undefined;
  };
  await expect(firstValue()).rejects.toThrow("damaged");
  expect(await waitUntil("another watch delivers the change", firstValue, { timeoutMs: 30_000 })).toBe(large(0));
});

test("if every member is damaged, the runbook's rewrite and a compaction repair them without a loss", async () => {
  const cluster = await damagedCluster([0, 1]);
  const client = new Client({ endpoints: cluster.endpoints });
  onTestFinished(() => client.close());
  let revision = 0n;
  for (const index of [0, 1]) {
    const key = Buffer.from(String(index));
    const [{ value }] = (await client.kv.range({ key })).kvs;
    expect(Buffer.from(value).toString()).toBe(large(index));
    revision = (await client.kv.put({ key, value })).header.revision;
  }
  await client.kv.compact({ revision, physical: true });
  for (const member of cluster.members)
    await waitUntil("the member sends a snapshot", () => snapshotOf(member), { timeoutMs: 90_000, everyMs: 1000 });
  const [first, second] = await Promise.all(cluster.members.map((member) => member.client.hashKv(revision)));
  expect(first.hash).toBe(second.hash);
});

function snapshotOf({ clientUrl }: { readonly clientUrl: string }): Promise<unknown> {
  const client = new Client({ endpoints: [clientUrl] });
  return Array.fromAsync(client.maintenance.snapshot({})).finally(() => client.close());
}
