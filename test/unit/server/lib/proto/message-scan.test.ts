import { create, toBinary, type DescMessage } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  RangeRequestSchema,
  TxnRequestSchema,
  WatchRequestSchema,
  type TxnRequest,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { decodeRequest } from "#/server/lib/proto/decode-request.ts";
import { hasTooManyObjects, scanMessage } from "#/server/lib/proto/message-scan.ts";
import { WireError } from "#/server/lib/proto/wire-error.ts";

/** Repeats a field a million times, which is about the maximum that fits in a request. */
const repeated = (...field: readonly number[]): Uint8Array =>
  Buffer.alloc(field.length * 1_000_000, Uint8Array.from(field));
const withPrefix = (...tagAndLength: readonly number[]) =>
  Buffer.concat([Uint8Array.from(tagAndLength), repeated(0x0a, 0)]);

test.each([
  ["compares", TxnRequestSchema, repeated(0x0a, 0)],
  ["operations", TxnRequestSchema, repeated(0x12, 0)],
  ["unknown varint fields", RangeRequestSchema, repeated(0x78, 1)],
  ["unknown groups", RangeRequestSchema, repeated(0x7b, 0x7c)],
  // A packed list of two million bytes in one field of a watch create request.
  ["filters", WatchRequestSchema, Buffer.concat([Buffer.from("0a84897a2a80897a", "hex"), Buffer.alloc(2_000_000)])],
  ["compares in a nested transaction", TxnRequestSchema, withPrefix(0x12, 0x84, 0x89, 0x7a, 0x22, 0x80, 0x89, 0x7a)],
])("a million %s exceed the object limit", (_, type, bytes) => {
  expect(hasTooManyObjects(type, bytes)).toBe(true);
});

test.each([
  ["a large value", { requestPut: { value: new Uint8Array(1_500_000) } }, 1],
  ["30,000 operations", { requestPut: { key: Buffer.from("k".repeat(20)) } }, 30_000],
])("a request with %s is within the object limit", (_, { requestPut }, count) => {
  const success = Array.from({ length: count }, () => ({
    request: { case: "requestPut" as const, value: requestPut },
  }));
  const request: TxnRequest = create(TxnRequestSchema, { success });
  expect(hasTooManyObjects(TxnRequestSchema, toBinary(TxnRequestSchema, request))).toBe(false);
});

test("an end-group tag inside a string does not hide the fields after the group", () => {
  const group = Buffer.from("7b0a017c08017c", "hex");
  expect(hasTooManyObjects(TxnRequestSchema, Buffer.concat([group, repeated(0x0a, 0)]))).toBe(true);
  expect(hasTooManyObjects(TxnRequestSchema, Buffer.concat([group, repeated(0x0a, 0).subarray(0, 300_000)]))).toBe(
    false,
  );
});

test.each([
  ["a length of 2^32", "7a8080808010"],
  ["a length of 2^32 inside a group", "7b7a80808080107c"],
  ["a length that exceeds the enclosing message", "12027a7f"],
  ["a tag beyond 32 bits", "8a8080801000"],
  ["a number that extends beyond its message", "0a017d"],
  ["a group that is not closed within its message", "0a017b"],
])("rejects %s, which the decoder might interpret differently", (_, hex) => {
  const bytes = Buffer.concat([Buffer.from(hex, "hex"), repeated(0x0a, 0)]);
  expect(() => hasTooManyObjects(TxnRequestSchema, bytes)).toThrow(WireError);
});

/** Counts the messages, list elements and unknown fields in a decoded value. */
function countObjects(value: unknown): number {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return 0;
  const inner = Object.entries(value).reduce((sum, [name, fieldValue]) => {
    if (!Array.isArray(fieldValue)) return sum + countObjects(fieldValue);
    const elements = fieldValue.map((element) => (name === "$unknown" ? 1 : Math.max(1, countObjects(element))));
    return elements.reduce((total, count) => total + count, sum);
  }, 0);
  return inner + ("$typeName" in value ? 1 : 0);
}

const field = (content: fc.Arbitrary<number[]>) =>
  fc.tuple(fc.constantFrom(0x0a, 0x12, 0x22, 0x2a, 0x7a), content).map(([tag, bytes]) => [tag, bytes.length, ...bytes]);
const concatenated = (part: fc.Arbitrary<number[]>) => fc.array(part, { maxLength: 3 }).map((parts) => parts.flat());

test.each([
  ["transaction", TxnRequestSchema],
  ["watch request", WatchRequestSchema],
])("for any %s, the decoder creates no more objects than the scan counted", async (_, type) => {
  const byte = fc.constantFrom(
    0,
    1,
    2,
    3,
    4,
    6,
    0x0a,
    0x12,
    0x22,
    0x28,
    0x2a,
    0x78,
    0x79,
    0x7a,
    0x7b,
    0x7c,
    0x7d,
    0x80,
  );
  const rawBytes = fc.array(byte, { maxLength: 3 });
  const leaf = fc.oneof(rawBytes, fc.constant<number[]>([0x78, 1, 0x78, 1, 0x78, 1]));
  const message = concatenated(fc.oneof(rawBytes, field(concatenated(fc.oneof(leaf, field(concatenated(leaf)))))));
  let decoded = 0;
  await fc.assert(
    fc.property(message, (numbers) => {
      const bytes = Uint8Array.from(numbers);
      let objectCount: number;
      try {
        objectCount = countObjects(decodeRequest<DescMessage>(type, bytes)) - 1;
      } catch {
        return;
      }
      decoded++;
      expect(scanMessage(type, bytes).decodedBytes).toBeGreaterThanOrEqual(bytes.length + 200 * objectCount);
    }),
    { numRuns: 20_000 },
  );
  expect(decoded).toBeGreaterThan(1000);
});
