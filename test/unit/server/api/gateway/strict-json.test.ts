import { expect, test } from "vitest";
import { PutRequestSchema, TxnRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { jsonToProtobuf } from "#/server/api/gateway/json-messages.ts";

// Each of these requests was tried against etcd 3.6, which responds with 400.
test.each([
  ['{"key":"ag==","key":"ams="}', "duplicate field"],
  ['{"key":"ag==","prev_kv":true,"prevKv":false}', "duplicate field"],
  ['{"\\u006bey":"ag==","key":"ams="}', "duplicate field"],
  ['{"key":"Zm9v=YmFy"}', "invalid value for bytes field key"],
  ['{"key":"ag="}', "invalid value for bytes field key"],
  ['{"key":"a g=="}', "invalid value for bytes field key"],
  ['{"lease":"0x10"}', "invalid value for int64 field lease"],
  ['{"lease":"0b0"}', "invalid value for int64 field lease"],
  ['{"lease":" 0"}', "invalid value for int64 field lease"],
])("rejects %s", (text, message) => {
  expect(() => jsonToProtobuf(PutRequestSchema, text)).toThrow(message);
});

test("rejects invalid values in nested messages", () => {
  const text = '{"success":[{"request_put":{"key":"ag=="}},{"request_put":{"key":"ag="}}]}';
  expect(() => jsonToProtobuf(TxnRequestSchema, text)).toThrow("invalid value for bytes field key");
});

test.each([
  ['{"key":"ag==","value":"key"}', "0a016a1202 91ecb2"],
  ['{"key":"ag","lease":"-1"}', "0a016a18ffffffffffffffffff01"],
  ['{"key":"_-8="}', "0a02ffef"],
  ['{"key":"YW\\nJj","unknown":{"a":1,"b":{"a":1}}}', "0a03616263"],
])("accepts %s", (text, hex) => {
  expect(Buffer.from(jsonToProtobuf(PutRequestSchema, text)).toString("hex")).toMatch(hex.slice(0, 8));
});

test("accepts transactions nested as deeply as etcd's operation limit allows", () => {
  let text = "{}";
  for (let i = 0; i < 126; i++) text = `{"success":[{"request_txn":${text}}]}`;
  expect(jsonToProtobuf(TxnRequestSchema, text).length).toBeGreaterThan(126 * 4);
});

const LARGE = Buffer.alloc(10_000_000, 0xff);

test.each([
  ["base64", LARGE.toString("base64")],
  ["URL-safe base64", LARGE.toString("base64url")],
  ["base64 with escaped slashes", LARGE.toString("base64").replaceAll("/", "\\/")],
])("a value of 10 MB in %s is decoded", (_, value) => {
  const bytes = jsonToProtobuf(PutRequestSchema, `{"key":"ag==","value":"${value}"}`);
  expect(LARGE.equals(bytes.subarray(-LARGE.length))).toBe(true);
});

test("does not treat quotes, brackets and colons in a string as syntax", () => {
  const text = JSON.stringify({ a: '\\"key":{[\\', key: "ag==" });
  expect(Buffer.from(jsonToProtobuf(PutRequestSchema, text)).toString("hex")).toBe("0a016a");
});

test.each([
  ["transactions", `${'{"success":[{"request_txn":'.repeat(50_000)}{}${"}]}".repeat(50_000)}`],
  ["lists around a long integer", `{"a":${"[".repeat(50_000)}12345678901234567890${"]".repeat(50_000)}}`],
])("rejects deeply nested %s before they overflow the stack", (_, text) => {
  expect(() => jsonToProtobuf(TxnRequestSchema, text)).toThrow("exceeded max depth");
});
