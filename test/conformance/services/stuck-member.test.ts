import { expect, test } from "vitest";
import { KV } from "../../../server/proto/gen/rpc_pb.js";
import { bytes } from "../../support/clients/etcd-client.ts";
import { damagedCluster, swapAndForget } from "../../support/members/damaged-cluster.ts";
import { serverBinary } from "../../support/members/server-binary.ts";
import { processMemory } from "../../support/processes/process-stats.ts";
import { waitUntil } from "../../support/time/wait-until.ts";

const MIB = 1024 * 1024;
/** A transaction that adds 1 MiB to the log. Its put never runs, so the snapshot stays small. */
const LARGE_ENTRY = {
  failure: [{ request: { case: "requestPut", value: { key: bytes("large"), value: Buffer.alloc(MIB) } } } as const],
};

test("a member that cannot apply an entry stops growing, until an etcd leader sends it a snapshot", async (context) => {
  const options = { damagedKeys: [0], third: serverBinary("etcd"), extraFlags: ["--snapshot-count=400"] };
  const cluster = await damagedCluster(context, options);
  const [damaged, etcd] = [cluster.member(0), cluster.member(2)];
  await damaged.stop();
  await swapAndForget([etcd, cluster.member(1)]);
  damaged.start();
  await damaged.logged("sending clients away");
  const mebibytesAfterWrites = async (): Promise<number> => {
    for (let count = 0; count < 120; count++) await etcd.client.call(KV.method.txn, LARGE_ENTRY, 30_000);
    return processMemory(damaged.pid).anonymous / MIB;
  };
  // The first writes also leave garbage.
  const [first, second] = [await mebibytesAfterWrites(), await mebibytesAfterWrites()];
  expect(second - first).toBeLessThan(60);

  const writeAndCheck = async (): Promise<string | undefined> => {
    await etcd.client.put("small", "value");
    return damaged.lineWith("applied snapshot");
  };
  await waitUntil("etcd has compacted its log, and has sent a snapshot", writeAndCheck, { everyMs: 1 });
  const { kvs } = await waitUntil("the member serves clients", () => damaged.client.range({ key: bytes("k/0") }));
  expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(["new"]);
});
