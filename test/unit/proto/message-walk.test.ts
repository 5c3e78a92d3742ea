import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import {
  RangeRequestSchema,
  TxnRequestSchema,
  WatchRequestSchema,
  type TxnRequest,
} from "../../../server/proto/gen/rpc_pb.js";
import { hasTooManyParts } from "../../../server/proto/message-walk.ts";
import { WireError } from "../../../server/proto/wire-error.ts";

/** As many as a request has room for. */
const repeated = (...field: readonly number[]): Uint8Array =>
  Buffer.alloc(field.length * 1_000_000, Uint8Array.from(field));
const within = (...tagAndLength: readonly number[]) =>
  Buffer.concat([Uint8Array.from(tagAndLength), repeated(0x0a, 0)]);

test.each([
  ["compares", TxnRequestSchema, repeated(0x0a, 0)],
  ["operations", TxnRequestSchema, repeated(0x12, 0)],
  ["unknown numbers", RangeRequestSchema, repeated(0x78, 1)],
  ["unknown groups", RangeRequestSchema, repeated(0x7b, 0x7c)],
  // A list in one field of two million bytes, in a watch's creation.
  ["filters", WatchRequestSchema, Buffer.concat([Buffer.from("0a84897a2a80897a", "hex"), Buffer.alloc(2_000_000)])],
  [
    "compares of a transaction in an operation",
    TxnRequestSchema,
    within(0x12, 0x84, 0x89, 0x7a, 0x22, 0x80, 0x89, 0x7a),
  ],
])("a million %s are too many", (_, type, bytes) => {
  expect(hasTooManyParts(type, bytes)).toBe(true);
});

test.each([
  ["a large value", { requestPut: { value: new Uint8Array(1_500_000) } }, 1],
  ["30,000 operations", { requestPut: { key: Buffer.from("k".repeat(20)) } }, 30_000],
])("%s is not", (_, { requestPut }, count) => {
  const success = Array.from({ length: count }, () => ({
    request: { case: "requestPut" as const, value: requestPut },
  }));
  const request: TxnRequest = create(TxnRequestSchema, { success });
  expect(hasTooManyParts(TxnRequestSchema, toBinary(TxnRequestSchema, request))).toBe(false);
});

test("a group that hides its end in a text does not hide what follows it", () => {
  const group = Buffer.from("7b0a017c08017c", "hex");
  expect(hasTooManyParts(TxnRequestSchema, Buffer.concat([group, repeated(0x0a, 0)]))).toBe(true);
  expect(hasTooManyParts(TxnRequestSchema, Buffer.concat([group, repeated(0x0a, 0).subarray(0, 300_000)]))).toBe(false);
});

test.each([
  ["a length of 2^32", "7a8080808010"],
  ["the same in a group", "7b7a80808080107c"],
  ["a length beyond the message around it", "12027a7f"],
  ["a tag beyond 32 bits", "8a8080801000"],
])("%s, which the decoder might read otherwise, is refused", (_, hex) => {
  const bytes = Buffer.concat([Buffer.from(hex, "hex"), repeated(0x0a, 0)]);
  expect(() => hasTooManyParts(TxnRequestSchema, bytes)).toThrow(WireError);
});

test("what ends in its middle is left to the decoder", () => {
  expect(hasTooManyParts(TxnRequestSchema, repeated(0x0a, 0).subarray(0, 300_001))).toBe(false);
});
