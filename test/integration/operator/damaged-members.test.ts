import { expect, onTestFinished, test } from "vitest";
import { changeFeed } from "#/operator/etcd/change-feed.ts";
import { hexId } from "#/operator/types/hex-id.ts";
import { Client } from "#/server/client/client.ts";
import type { Cluster } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { findText, flipBit } from "#/test/support/storage/damaged-files.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const large = (index: number): string => `value ${index}`.padEnd(4000, ".");

/** Starts two members. Each of the given ones has a damaged value of the key that has its index as the name. */
async function damagedCluster(damaged: readonly number[]): Promise<Cluster> {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 2 });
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

test("the archiver's watch gets a change that its member cannot read", async () => {
  const cluster = await damagedCluster([0]);
  const { header } = await cluster.member(1).client.hashKv(0n);
  const feed = changeFeed({ endpoints: [cluster.member(0).clientUrl] }, hexId(header.clusterId));
  onTestFinished(() => feed.close());
  const firstValue = async () => {
    for await (const item of feed.watch(2, new AbortController().signal))
      if (item.kind === "Changes" && item.changes[0]) return Buffer.from(item.changes[0].value).toString();
    return undefined;
  };
  expect(await firstValue()).toBe(large(0));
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
