import { expect, test } from "vitest";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { damagedCluster, swapAndForget } from "#/test/support/members/damaged-cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

test("an etcd leader ignores a request for a snapshot, and sends one after the member has been down", async (context) => {
  const options = { damagedKeys: [0], third: serverBinary("etcd") };
  const cluster = await damagedCluster(context, options);
  const [damaged, etcd] = [cluster.member(0), cluster.member(2)];
  await damaged.stop();
  await swapAndForget([etcd, cluster.member(1)]);
  damaged.start();
  await damaged.logged("sending clients away");
  const { raftTerm } = await etcd.client.status();
  // The member sends its first request after two election timeouts.
  for (const endMs = performance.now() + 3000; performance.now() < endMs;) await etcd.client.put("other", "", 30_000);
  expect((await etcd.client.status()).raftTerm).toBe(raftTerm);
  expect(damaged.lineWith("applied snapshot")).toBeUndefined();

  await damaged.stop();
  for (let count = 0; count < 300; count++) await etcd.client.put("other", "", 30_000);
  damaged.start();
  await damaged.logged("applied snapshot");
  const { kvs } = await waitUntil("the member serves clients", () => damaged.client.range({ key: bytes("k/0") }));
  expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(["new"]);
});
