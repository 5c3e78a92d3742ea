import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { ResponseLines } from "#/server/api/gateway/response-lines.ts";
import { decodeRequest } from "#/server/api/gateway/json-codec.ts";
import { KV, RangeResponseSchema, type TxnRequest } from "#/server/lib/proto/gen/rpc_pb.js";
import { bindService, type Implementation } from "#/server/lib/rpc/service.ts";

const methods = bindService(KV, new Proxy({}, { get: () => () => undefined }) as Implementation<typeof KV>);
const findMethod = (name: string) => {
  const method = methods.find((candidate) => candidate.name === name);
  if (!method) throw new Error(`there is no method ${name}`);
  return method;
};

test("keeps a stream's responses in order although large ones are converted in another thread", async () => {
  const lines: string[] = [];
  const responses = new ResponseLines(findMethod("Range"), {
    send: (line) => lines.push(String(line)) > 0,
    drained: () => Promise.resolve(),
  });
  const send = (count: bigint, bytes: number): boolean =>
    responses.send(create(RangeResponseSchema, { count, kvs: [{ value: new Uint8Array(bytes) }] }));
  expect([send(1n, 1), send(2n, 100_000), send(3n, 1)]).toEqual([true, false, false]);
  await responses.drained();
  expect([send(4n, 1)]).toEqual([true]);
  const counts = lines.map((line) => (JSON.parse(line) as { result: { count: string } }).result.count);
  expect(counts).toEqual(["1", "2", "3", "4"]);
});

test("decodes a large request, and rejects it if it is malformed or over the limit", async () => {
  const txn = findMethod("Txn");
  const text = `{"compare":[${'{"modRevision":"7"},'.repeat(5000)}{}]}`;
  const { compare } = (await decodeRequest(txn, text, 1_000_000)) as TxnRequest;
  expect([compare.length, compare[0]?.targetUnion.value]).toEqual([5001, 7n]);
  await expect(decodeRequest(txn, `${text},`, 1_000_000)).rejects.toThrow(/JSON/);
  await expect(decodeRequest(txn, text, 10_000)).rejects.toThrow(/larger than max/);
});
