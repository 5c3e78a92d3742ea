import { expect, test } from "vitest";
import { Compare_CompareTarget as CompareTarget, KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { flipBit } from "#/test/support/storage/damaged-files.ts";
import { reportedMemoryLimit } from "#/test/support/processes/reported-memory-limit.ts";

/** With this memory limit, one response may have 64 MiB. */
const MEMORY_LIMIT = reportedMemoryLimit(256);

test("a damaged sole member refuses a comparison that is too large to check, and keeps running", async () => {
  const cluster = await startCluster({
    binary: serverBinary("kvorum"),
    size: 1,
    wrapper: () => MEMORY_LIMIT,
  });
  const member = cluster.member(0);
  await member.client.put("k/", "damaged value".padEnd(4000, "."), 30_000);
  for (let count = 0; count < 70; count++) await member.client.put(`k/${count}`, "v".repeat(2 ** 20), 30_000);
  await member.stop();
  await cluster.start();
  flipBit(member.dataDir, ".val", "damaged value");
  await expect.poll(() => member.client.range({ key: bytes("k/") }).catch(({ code }) => code)).toBe(15);

  const targetUnion = { case: "value", value: bytes("other") } as const;
  const compare = [{ key: bytes("k/"), rangeEnd: bytes("k0"), target: CompareTarget.VALUE, targetUnion }];
  const success = [{ request: { case: "requestPut", value: { key: bytes("result") } } }] as const;
  await expect(member.client.call(KV.method.txn, { compare, success }, 30_000)).rejects.toThrow("RESOURCE_EXHAUSTED");
  expect((await member.client.put("other", "1", 30_000)).header?.revision).toBe(73n);
});
