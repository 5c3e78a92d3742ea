import { expect, test } from "vitest";
import { KV, type TxnRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { startProxy } from "#/test/support/members/running-proxy.ts";
import { bytes, details, EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { atEnd, forAll } from "#/test/support/harness/lifetime.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

type Txn = MessageInitShape<typeof TxnRequestSchema>;

const TOO_DEEP = "etcdserver: too many operations in txn request (transactions may be nested 150 deep)";

const member = forAll(async () => {
  const cluster = await startCluster({ binary: serverBinary("source-3.7"), size: 1, flags: ["--max-txn-ops=2000"] });
  return cluster.member(0);
});

function put(key: string) {
  return { request: { case: "requestPut", value: { key: bytes(key) } } } as const;
}

function nested(levels: number): Txn {
  return { success: [levels === 1 ? put("nested") : { request: { case: "requestTxn", value: nested(levels - 1) } }] };
}

test("a transaction whose ranges exceed 1 GiB says that its put was applied", async () => {
  const { client } = member();
  const { header } = await client.put("large", "x".repeat(1_000_000));
  const range = { request: { case: "requestRange", value: { key: bytes("large") } } } as const;
  const success = [put("written"), ...Array.from({ length: 1100 }, () => range)];
  const message = await client.call(KV.method.txn, { success }).then(() => "OK", details);
  const { kvs } = await client.range({ key: bytes("written") });
  expect(kvs).toMatchObject([{ modRevision: header.revision + 1n }]);
  expect(message).toMatch(/^grpc: trying to send message larger than max/);
  expect(message).toContain(`the write was applied, at revision ${String(header.revision + 1n)}`);
});

test.each(["member", "proxy"])("the %s accepts 150 levels of transactions, and names that limit", async (target) => {
  const proxy = target === "proxy" ? await startProxy("kvorum", "grpc-proxy", [member().clientUrl]) : undefined;
  const client = new EtcdClient(proxy ? `http://${proxy.address}` : member().clientUrl);
  atEnd(() => client.close());
  // The test's client could not decode a response of this depth, so the transaction takes its empty branch.
  const send = (levels: number) =>
    client.call(KV.method.txn, { failure: nested(levels).success }).then(() => "OK", details);
  expect([await send(150), await send(151), await send(1000)]).toEqual(["OK", TOO_DEEP, TOO_DEEP]);
});

test.each([151, 1000])("the gateway names a limit for %i levels of transactions", async (levels) => {
  const body = `${'{"success":[{"request_txn":'.repeat(levels - 1)}{"success":[{}]}${"}]}".repeat(levels - 1)}`;
  const response = await fetch(`${member().clientUrl}/v3/kv/txn`, { method: "POST", body });
  expect([response.status, await response.text()]).toEqual([400, expect.stringMatching(/nested \d+ deep/)]);
});
