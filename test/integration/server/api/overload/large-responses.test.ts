import { expect, test } from "vitest";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { SMALL_MACHINE } from "./greedy-clients.ts";

const KEYS = 10_000;
const VALUE_BYTES = 10_000;
const TIMEOUT_MS = 120_000;

function keyOf(index: number): Buffer {
  return Buffer.from(`key/${String(index).padStart(5, "0")}`);
}

test("a member with 256 MiB lists the keys of 100 MB of data, serves a 50 MB range, and explains why it rejects a 100 MB range", async () => {
  const binary = serverBinary("source-3.7");
  const cluster = await startCluster({ binary, size: 1, wrapper: () => SMALL_MACHINE });
  const member = cluster.member(0);
  for (let first = 0; first < KEYS; first += 100) {
    const success = Array.from({ length: 100 }, (_, index) => {
      const value = { key: keyOf(first + index), value: Buffer.alloc(VALUE_BYTES, first + index) };
      return { request: { case: "requestPut", value } } as const;
    });
    await member.client.call(KV.method.txn, { success }, TIMEOUT_MS);
  }
  const all = { key: keyOf(0), rangeEnd: keyOf(KEYS) };

  const keys = await member.client.call(KV.method.range, { ...all, keysOnly: true }, TIMEOUT_MS);
  expect(keys.kvs).toHaveLength(KEYS);
  expect(keys.kvs.every(({ key, value }, index) => keyOf(index).equals(key) && value.length === 0)).toBe(true);

  const half = await member.client.call(KV.method.range, { ...all, limit: BigInt(KEYS / 2) }, TIMEOUT_MS);
  expect([half.header?.revision, half.kvs.length, half.count, half.more]).toEqual([101n, KEYS / 2, BigInt(KEYS), true]);
  expect(half.kvs.every(({ value }, index) => Buffer.alloc(VALUE_BYTES, index).equals(value))).toBe(true);

  const maxBytes = ((256 - 25 * Number(process.env.KVORUM_IO_THREADS ?? 0)) * 2 ** 20) / 4;
  await expect(member.client.call(KV.method.range, all, TIMEOUT_MS)).rejects.toThrow(
    new RegExp(String.raw`larger than max \(10\d{7} vs\. ${maxBytes}\).*in pages.*more memory`),
  );
  await member.logged("refused a response that is too large");

  // As JSON, 25 MB would take far more memory than the 50 MB above.
  const body = JSON.stringify({ key: keyOf(0).toString("base64"), range_end: keyOf(KEYS / 4).toString("base64") });
  const response = await fetch(`${member.clientUrl}/v3/kv/range`, { method: "POST", body });
  expect((await response.text()).slice(0, 200)).toContain("larger than max");
});
