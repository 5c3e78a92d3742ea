import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  DeleteRangeResponseSchema,
  PutRequestSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  TxnRequestSchema,
  TxnResponseSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { KeyNamespace } from "#/server/api/proxy/keys/key-namespace.ts";

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));
const latin1 = (key: Uint8Array): string => Buffer.from(key).toString("latin1");
const NONE = new Uint8Array();

test.each([
  ["a key", "ns/", "a", "", "ns/a", ""],
  ["a range", "ns/", "a", "b", "ns/a", "ns/b"],
  ["an open-ended range, which stops at the end of the namespace", "ns/", "a", "\0", "ns/a", "ns0"],
  ["the whole namespace", "ns/", "", "\0", "ns/", "ns0"],
  ["a prefix that ends in 0xff", "n\xff", "a", "\0", "n\xffa", "o"],
  ["a prefix of only 0xff bytes, which leaves the range open-ended", "\xff\xff", "a", "\0", "\xff\xffa", "\0"],
])("maps an interval into a namespace: %s", (_label, prefix, key, end, expectedKey, expectedEnd) => {
  const namespace = new KeyNamespace(bytes(prefix));
  const interval = namespace.interval({ key: bytes(key), rangeEnd: bytes(end) });
  expect([latin1(interval.key), latin1(interval.rangeEnd)]).toEqual([expectedKey, expectedEnd]);
});

test("prefixing preserves whether a key is in an interval, and stripping restores the key", async () => {
  const key = fc.uint8Array({ minLength: 1, maxLength: 4 }).map((array) => Uint8Array.from(array));
  const prefix = fc.uint8Array({ minLength: 1, maxLength: 3 }).map((array) => Uint8Array.from(array));
  await fc.assert(
    fc.property(prefix, key, key, key, (prefixBytes, from, end, candidate) => {
      const namespace = new KeyNamespace(prefixBytes);
      const prefixed = namespace.interval({ key: from, rangeEnd: end });
      const stored = namespace.interval({ key: candidate, rangeEnd: NONE }).key;
      expect(contains(prefixed, stored)).toBe(contains({ key: from, rangeEnd: end }, candidate));
      expect(namespace.stripPrefix(stored)).toEqual(candidate);
    }),
  );
});

function contains({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }, candidate: Uint8Array): boolean {
  const isOpenEnded = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return Buffer.compare(key, candidate) <= 0 && (isOpenEnded || Buffer.compare(candidate, rangeEnd) < 0);
}

test("stripPrefix returns undefined for a key outside the namespace", () => {
  const namespace = new KeyNamespace(bytes("ns/"));
  expect([namespace.stripPrefix(bytes("ns")), namespace.stripPrefix(bytes("other"))]).toEqual([undefined, undefined]);
});

test("rejects an empty key, which the prefix would otherwise make valid", () => {
  const namespace = new KeyNamespace(bytes("ns/"));
  const empty = { case: "requestPut", value: { value: bytes("v") } } as const;
  for (const call of [
    () => namespace.put(create(PutRequestSchema, { value: bytes("v") })),
    () => namespace.range(create(RangeRequestSchema, {})),
    () => namespace.txn(create(TxnRequestSchema, { success: [{ request: empty }] })),
  ]) {
    expect(call).toThrow(expect.objectContaining({ fault: "empty-key" }));
  }
});

test("prefixes the keys of a transaction, including comparisons and nested transactions", () => {
  const put = (key: string) => ({ request: { case: "requestPut", value: { key: bytes(key) } } }) as const;
  const request = create(TxnRequestSchema, {
    compare: [{ key: bytes("c"), rangeEnd: bytes("d") }],
    success: [put("a"), { request: { case: "requestTxn", value: { failure: [put("b")] } } }],
    failure: [{ request: { case: "requestDeleteRange", value: { key: bytes("x"), rangeEnd: bytes("\0") } } }],
  });
  const prefixed = new KeyNamespace(bytes("ns/")).txn(request);
  expect(JSON.stringify(prefixed, asText)).toBe(
    JSON.stringify(
      create(TxnRequestSchema, {
        compare: [{ key: bytes("ns/c"), rangeEnd: bytes("ns/d") }],
        success: [put("ns/a"), { request: { case: "requestTxn", value: { failure: [put("ns/b")] } } }],
        failure: [{ request: { case: "requestDeleteRange", value: { key: bytes("ns/x"), rangeEnd: bytes("ns0") } } }],
      }),
      asText,
    ),
  );
  expect(latin1(request.compare[0]!.key)).toBe("c");
});

function asText(_key: string, value: unknown): unknown {
  if (value instanceof Uint8Array) return latin1(value);
  return typeof value === "bigint" ? String(value) : value;
}

test("strips the prefix from every key in a response", () => {
  const namespace = new KeyNamespace(bytes("ns/"));
  const range = create(RangeResponseSchema, { kvs: [{ key: bytes("ns/a") }] });
  const deleted = create(DeleteRangeResponseSchema, { prevKvs: [{ key: bytes("ns/b") }] });
  const putResponse = { case: "responsePut", value: { prevKv: { key: bytes("ns/c") } } } as const;
  const inner = create(TxnResponseSchema, { responses: [{ response: putResponse }] });
  const txn = namespace.stripTxn(
    create(TxnResponseSchema, {
      responses: [
        { response: { case: "responseRange", value: range } },
        { response: { case: "responseDeleteRange", value: deleted } },
        { response: { case: "responseTxn", value: inner } },
      ],
    }),
  );
  expect(JSON.stringify(txn, asText).match(/"key":"[^"]*"/g)).toEqual(['"key":"a"', '"key":"b"', '"key":"c"']);
});
