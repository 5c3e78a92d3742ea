import { expect, onTestFinished, test } from "vitest";
import { Client, Code, RpcError } from "#/server/client/client.ts";
import { CompactedError } from "#/server/client/compacted-error.ts";
import { KeySpace } from "#/server/client/key-space.ts";
import type { PutRequest, RangeRequest, TxnRequest } from "#/server/lib/proto/gen/rpc_pb.js";
import { fakeEtcd } from "#/test/support/operator/fake-etcd.ts";

async function createKeySpace(methods: Parameters<typeof fakeEtcd>[0], prefix = "app/"): Promise<KeySpace> {
  const { endpoint } = await fakeEtcd(methods);
  const client = new Client({ endpoints: [endpoint] });
  onTestFinished(() => client.close());
  return new KeySpace(client, prefix);
}

const bytes = (text: string) => Buffer.from(text);
const text = (value: Uint8Array) => Buffer.from(value).toString();

test("adds the prefix to keys in requests and strips it from results", async () => {
  const requests: RangeRequest[] = [];
  const keys = await createKeySpace({
    kv: {
      range: (request) => {
        requests.push(request);
        return {
          header: { revision: 9n },
          kvs: [{ key: bytes("app/users/ann"), value: bytes('{"age":41}'), version: 3n, modRevision: 8n }],
          more: true,
        };
      },
    },
  });
  const { entries, revision, hasMore } = await keys.under("users/").list("a", { limit: 1 });
  expect(requests.map(({ key, rangeEnd, limit }) => [text(key), text(rangeEnd), limit])).toEqual([
    ["app/users/a", "app/users/b", 1n],
  ]);
  expect([revision, hasMore]).toEqual([9, true]);
  expect(entries.map(({ key, version, modRevision }) => [key, version, modRevision])).toEqual([["ann", 3, 8]]);
  expect(entries[0]?.json()).toEqual({ age: 41 });
});

test("covers all keys if the prefix is empty", async () => {
  const requests: RangeRequest[] = [];
  const handleRange = (request: RangeRequest) => {
    requests.push(request);
    return {};
  };
  const keys = await createKeySpace({ kv: { range: handleRange } }, "");
  await keys.list();
  expect(requests.map(({ key, rangeEnd }) => [text(key), text(rangeEnd)])).toEqual([["\0", "\0"]]);
});

test("translates a transaction's conditions and operations, using the prefix", async () => {
  const requests: TxnRequest[] = [];
  const keys = await createKeySpace({
    kv: {
      txn: (request) => {
        requests.push(request);
        const found = { case: "responseRange" as const, value: { kvs: [{ key: bytes("app/b"), value: bytes("2") }] } };
        const notFound = { case: "responseRange" as const, value: { kvs: [] } };
        return { succeeded: true, header: { revision: 5n }, responses: [{ response: found }, { response: notFound }] };
      },
    },
  });
  const result = await keys.transact({
    when: [
      { key: "a", exists: false },
      { key: "b", value: "1" },
      { key: "c", modRevision: 7 },
    ],
    do: [{ put: "a", value: "x" }, { get: "b" }, { get: "z" }],
    otherwise: [{ delete: "a" }, { deleteUnder: "d/" }],
  });
  expect([result.succeeded, result.revision]).toEqual([true, 5]);
  expect(result.found.map((entry) => entry?.key)).toEqual(["b", undefined]);
  const [request] = requests;
  expect(request?.compare.map(({ key, targetUnion }) => [text(key), targetUnion.case])).toEqual([
    ["app/a", "createRevision"],
    ["app/b", "value"],
    ["app/c", "modRevision"],
  ]);
  expect(request?.failure.map(({ request: operation }) => operation.case)).toEqual([
    "requestDeleteRange",
    "requestDeleteRange",
  ]);
});

test("a read at a compacted revision fails with a CompactedError", async () => {
  const keys = await createKeySpace({
    kv: {
      range: () => {
        throw new RpcError(Code.OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted");
      },
    },
  });
  const read = keys.get("a", { revision: 3 });
  await expect(read).rejects.toBeInstanceOf(CompactedError);
  await expect(read).rejects.toMatchObject({ compactRevision: undefined });
});

test("a read at a future revision fails with the server's RpcError", async () => {
  const keys = await createKeySpace({
    kv: {
      range: () => {
        throw new RpcError(Code.OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision");
      },
    },
  });
  await expect(keys.get("a", { revision: 300 })).rejects.toBeInstanceOf(RpcError);
});

test("binary keys and a byte order mark come back as they were stored", async () => {
  const kvs = ["fe", "ff", "efbbbf61"].map((hex) => ({ key: Buffer.from(hex, "hex"), value: Buffer.from(hex, "hex") }));
  const written: { key: Buffer; value: Buffer }[] = [];
  const put = ({ key, value }: PutRequest) => {
    written.push({ key: Buffer.from(key), value: Buffer.from(value) });
    return {};
  };
  const keys = await createKeySpace({ kv: { range: () => ({ kvs }), put } }, "");
  const { entries } = await keys.list();
  for (const entry of entries) await keys.put(entry.key, entry.text);
  expect(written).toEqual(kvs);
  expect(entries.map(({ key }) => key)).toEqual(["\udcfe", "\udcff", "\ufeffa"]);
});

test("parses JSON that begins with a byte order mark", async () => {
  const keys = await createKeySpace({ kv: { range: () => ({ kvs: [{ value: bytes("\ufeff[1]") }] }) } });
  expect((await keys.get("key"))?.json()).toEqual([1]);
});
