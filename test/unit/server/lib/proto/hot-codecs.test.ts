import { create, fromBinary, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import {
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  RangeRequestSchema,
  ResponseHeaderSchema,
  TxnRequestSchema,
  WatchResponseSchema,
  type TxnRequest,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { concatBytes } from "#/server/lib/base/bytes.ts";
import { decodeRequest } from "#/server/lib/proto/decode-request.ts";
import { encodeHeader } from "#/server/lib/proto/header-codec.ts";
import { tryFastDecodeEntry, encodePutEntry, encodeTxnEntry } from "#/server/lib/proto/entry-codec.ts";
import { decodeKeepAlive, encodeKeepAliveResponse } from "#/server/lib/proto/keep-alive-codec.ts";
import { decodeTxn, decodeTxnInSlices } from "#/server/lib/proto/nested-requests.ts";
import { decodePut, encodePut, encodePutResponse } from "#/server/lib/proto/put-codec.ts";
import {
  encodeEvents,
  encodeWithSharedEvents,
  encodeWatchResponse,
  watchResponseSize,
} from "#/server/lib/proto/watch-codec.ts";
import { decodeRange, encodeRange } from "#/server/lib/proto/range-codec.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const bytes = fc.uint8Array({ maxLength: 40 });
const int64 = fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }));
const uint64 = fc.bigInt({ min: 1n, max: 2n ** 64n - 1n });
const flag = fc.boolean();
const put = fc.record({ key: bytes, value: bytes, lease: int64, prevKv: flag, ignoreValue: flag, ignoreLease: flag });
const header = fc.record({ clusterId: uint64, memberId: uint64, revision: int64, raftTerm: uint64 });
const range = fc.record({
  key: bytes,
  rangeEnd: bytes,
  limit: int64,
  revision: int64,
  serializable: flag,
  keysOnly: flag,
  sortOrder: fc.constantFrom(0, 0, 0, 1),
});

/** A user name with a character that takes more than one byte. */
const NON_ASCII_NAME = "Zoë";
const origin = fc.record({
  id: uint64,
  username: fc.constantFrom("", "root", "client of x", NON_ASCII_NAME),
  authRevision: fc.oneof(fc.constant(0n), uint64),
});

test("the fast codecs for puts, ranges and headers match the generated codecs byte for byte", async () => {
  await fc.assert(
    fc.property(put, header, range, origin, (putInit, headerInit, rangeInit, { id, ...user }) => {
      const message = create(PutRequestSchema, putInit);
      expect(decodePut(toBinary(PutRequestSchema, message))).toEqual(message);
      expect(encodePut(message)).toEqual(Buffer.from(toBinary(PutRequestSchema, message)));
      const entry = toBinary(
        InternalRaftRequestSchema,
        create(InternalRaftRequestSchema, { put: message, header: { ID: id, ...user } }),
      );
      const isAscii = user.username !== NON_ASCII_NAME;
      expect(encodePutEntry(message, { id, ...user })).toEqual(isAscii ? entry : undefined);
      expect(tryFastDecodeEntry(entry)).toEqual(isAscii ? fromBinary(InternalRaftRequestSchema, entry) : undefined);
      const response = create(PutResponseSchema, { header: headerInit });
      expect(encodePutResponse(response)).toEqual(toBinary(PutResponseSchema, response));
      expect(encodeHeader(create(ResponseHeaderSchema, headerInit))).toEqual(
        toBinary(ResponseHeaderSchema, create(ResponseHeaderSchema, headerInit)),
      );
      const query = create(RangeRequestSchema, rangeInit);
      expect(decodeRange(toBinary(RangeRequestSchema, query))).toEqual(query);
      expect(encodeRange(query)).toEqual(Buffer.from(toBinary(RangeRequestSchema, query)));
    }),
  );
});

/** Returns the decoded value, or the error as a string. */
const outcome = (read: () => unknown): unknown => {
  try {
    return read();
  } catch (error) {
    return String(error);
  }
};

const query = fc.record({
  key: bytes,
  rangeEnd: bytes,
  limit: int64,
  revision: int64,
  sortOrder: fc.constantFrom(0, 0, 2),
  sortTarget: fc.constantFrom(0, 0, 4),
  serializable: flag,
  keysOnly: flag,
  countOnly: flag,
  minModRevision: fc.constantFrom(0n, 0n, -1n),
  maxModRevision: fc.constantFrom(0n, 0n, 7n),
  minCreateRevision: fc.constantFrom(0n, 0n, 8n),
  maxCreateRevision: fc.constantFrom(0n, 0n, 9n),
});
const operation = fc.oneof(
  fc.record({ case: fc.constant("requestPut" as const), value: put }),
  fc.record({ case: fc.constant("requestRange" as const), value: query }),
  fc.record({
    case: fc.constant("requestDeleteRange" as const),
    value: fc.record({ key: bytes, rangeEnd: bytes, prevKv: flag }),
  }),
  fc.constant({ case: undefined }),
);
const number = fc.record({
  case: fc.constantFrom("version" as const, "createRevision" as const, "modRevision" as const, "lease" as const),
  value: int64,
});
const comparison = fc.record({
  result: fc.constantFrom(0, 1, 2, 3),
  target: fc.constantFrom(0, 1, 2, 3, 4),
  key: bytes,
  targetUnion: fc.oneof(
    number,
    fc.record({ case: fc.constant("value" as const), value: bytes }),
    fc.constant({ case: undefined }),
  ),
  rangeEnd: bytes,
});
type TxnInit = MessageInitShape<typeof TxnRequestSchema>;
/** The deepest nesting of transactions that the fast codec handles, counting the outermost one. */
const MAX_FAST_PATH_LEVELS = 8;

function anyTxn(levels: number): fc.Arbitrary<TxnInit> {
  const inner = levels > 1 ? [nestedTxn(levels - 1)] : [];
  const operations = fc.array(fc.record({ request: fc.oneof(operation, ...inner) }), { maxLength: 3 });
  return fc.record({ compare: fc.array(comparison, { maxLength: 3 }), success: operations, failure: operations });
}

function nestedTxn(levels: number) {
  return fc.record({ case: fc.constant("requestTxn" as const), value: anyTxn(levels) });
}

/** Wraps a transaction in `levels` outer transactions. */
function wrapInTxns(init: TxnInit, levels: number): TxnInit {
  return levels === 0 ? init : wrapInTxns({ success: [{ request: { case: "requestTxn", value: init } }] }, levels - 1);
}

function nestingDepth({ success, failure }: TxnRequest): number {
  const inner = [...success, ...failure].map(({ request }) =>
    request.case === "requestTxn" ? nestingDepth(request.value) : 0,
  );
  return 1 + Math.max(0, ...inner);
}

test("the fast codec for transactions matches the generated codec byte for byte", async () => {
  const counts = { flat: 0, nested: 0, tooDeep: 0 };
  await fc.assert(
    fc.property(anyTxn(3), fc.integer({ min: 0, max: 9 }), uint64, (init, wrappers, id) => {
      const user = { username: "root", authRevision: 3n };
      const message = create(TxnRequestSchema, wrapInTxns(init, wrappers));
      expect(decodeTxn(toBinary(TxnRequestSchema, message))).toEqual(message);
      expect(runToCompletion(decodeTxnInSlices(toBinary(TxnRequestSchema, message)))).toEqual(message);
      const request = create(InternalRaftRequestSchema, { txn: message, header: { ID: id, ...user } });
      const entry = toBinary(InternalRaftRequestSchema, request);
      const encodedEntry = encodeTxnEntry(message, { id, ...user });
      if (encodedEntry) expect(encodedEntry).toEqual(entry);
      const decodedEntry = tryFastDecodeEntry(entry);
      if (decodedEntry) expect(decodedEntry).toEqual(fromBinary(InternalRaftRequestSchema, entry));
      const levels = nestingDepth(message);
      expect(encodedEntry === undefined).toBe(levels > MAX_FAST_PATH_LEVELS);
      if (!encodedEntry) counts.tooDeep++;
      else if (levels > 1) counts.nested++;
      else counts.flat++;
    }),
    // Include a flat, a nested and a too deeply nested example, because a hundred random transactions may contain no
    // flat one.
    {
      examples: [0, 1, MAX_FAST_PATH_LEVELS].map((wrappers): [TxnInit, number, bigint] => [
        { success: [] },
        wrappers,
        1n,
      ]),
    },
  );
  expect(Math.min(...Object.values(counts))).toBeGreaterThan(0);
});

test("the first decode of a large transaction's entry reuses the parsed request", () => {
  const wire = toBinary(
    TxnRequestSchema,
    create(TxnRequestSchema, {
      success: Array.from({ length: 2000 }, (_, index) => ({
        request: { case: "requestPut", value: { key: Buffer.from(`key/${String(index)}`) } } as const,
      })),
    }),
  );
  const txn = decodeTxn(wire);
  const entry = encodeTxnEntry(txn, { id: 7n, username: "", authRevision: 0n }) ?? new Uint8Array();
  const request = create(InternalRaftRequestSchema, { txn: fromBinary(TxnRequestSchema, wire), header: { ID: 7n } });
  expect(entry).toEqual(toBinary(InternalRaftRequestSchema, request));
  const cached = tryFastDecodeEntry(entry);
  expect(cached?.txn).toBe(txn);
  expect(cached).toEqual(request);
  // After the entry is applied, the log holds only the bytes, as it does on other members.
  const decodedEntry = tryFastDecodeEntry(entry);
  expect(decodedEntry?.txn).not.toBe(txn);
  expect(decodedEntry).toEqual(request);
});

const keyValue = fc.record({
  key: bytes,
  createRevision: int64,
  modRevision: int64,
  version: int64,
  value: bytes,
  lease: int64,
});
const event = fc.record({ type: fc.constantFrom(0, 1), kv: keyValue, prevKv: fc.option(keyValue, { nil: undefined }) });
const watchResponse = fc.record({
  header,
  watchId: int64,
  created: flag,
  canceled: flag,
  compactRevision: int64,
  cancelReason: fc.constantFrom("", "", "no"),
  fragment: flag,
  events: fc.array(event, { maxLength: 4 }),
});

test("watch responses encode to the same bytes as with the generated codec, including when encoded twice", async () => {
  await fc.assert(
    fc.property(watchResponse, (init) => {
      const response = create(WatchResponseSchema, init);
      const expected = toBinary(WatchResponseSchema, response);
      expect(encodeWatchResponse(response)).toEqual(expected);
      expect(encodeWatchResponse(response)).toEqual(expected);
      expect(watchResponseSize(response)).toBe(expected.length);
      for (const watchId of [response.watchId, 7n]) {
        const encoding = encodeWithSharedEvents({ ...response, watchId });
        expect(encoding !== undefined).toBe(
          response.events.length > 0 && response.cancelReason === "" && response.header !== undefined,
        );
        if (encoding)
          expect(concatBytes([encoding.own, ...encoding.shared])).toEqual(
            toBinary(WatchResponseSchema, { ...response, watchId }),
          );
      }
      const events = create(WatchResponseSchema, { events: init.events });
      expect(concatBytes(encodeEvents(events.events))).toEqual(toBinary(WatchResponseSchema, events));
    }),
  );
});

test("decodeTxn accepts and rejects arbitrary bytes exactly as the generic decoder does", async () => {
  const field = fc.tuple(fc.constantFrom(0x0a, 0x12, 0x1a, 0x20, 0x28, 0x30, 0x3a, 0x08, 0x10, 0x22), fc.nat(5));
  const inner = fc.array(field, { maxLength: 4 }).map((fields) => fields.flatMap(([tag, value]) => [tag, value]));
  const part = fc.tuple(
    fc.constantFrom(0x0a, 0x12, 0x1a, 0x22),
    fc.array(fc.tuple(fc.constantFrom(0x0a, 0x12, 0x1a), inner)),
  );
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 3 }), (parts) => {
      const input = Uint8Array.from(
        parts.flatMap(([tag, nested]) => {
          const content = nested.flatMap(([innerTag, fields]) => [innerTag, fields.length, ...fields]);
          return content.length > 120 ? [] : [tag, content.length, ...content];
        }),
      );
      expect(outcome(() => decodeTxn(input))).toEqual(outcome(() => decodeRequest(TxnRequestSchema, input)));
    }),
    { numRuns: searchSize(3000) },
  );
});

test("the fast decoders agree with the generic decoder on arbitrary bytes, including unknown and truncated fields", async () => {
  const tags = fc.constantFrom(0x0a, 0x12, 0x18, 0x20, 0x28, 0x30, 0x38, 0x40, 0x08, 0x7a, 0x01);
  const fields = fc.array(fc.tuple(tags, fc.uint8Array({ maxLength: 6 })), { maxLength: 5 });
  await fc.assert(
    fc.property(fields, (parts) => {
      const input = Uint8Array.from(parts.flatMap(([tag, content]) => [tag, content.length, ...content]));
      expect(outcome(() => decodePut(input))).toEqual(outcome(() => decodeRequest(PutRequestSchema, input)));
      expect(outcome(() => decodeRange(input))).toEqual(outcome(() => decodeRequest(RangeRequestSchema, input)));
      const entry = Uint8Array.from([0x22, input.length, ...input, 0xa2, 0x06, 2, 8, 5]);
      const decodedEntry = tryFastDecodeEntry(entry);
      if (decodedEntry) expect(decodedEntry).toEqual(fromBinary(InternalRaftRequestSchema, entry));
    }),
    { numRuns: searchSize(2000) },
  );
});

test("a corrupted transaction has the same outcome whether it is decoded in slices or at once", async () => {
  await fc.assert(
    fc.property(anyTxn(3), fc.nat(3), fc.nat(), fc.nat(0x23), (init, wrappers, index, byte) => {
      const input = toBinary(TxnRequestSchema, create(TxnRequestSchema, wrapInTxns(init, wrappers)));
      if (input.length > 0) input[index % input.length] = byte;
      expect(outcome(() => runToCompletion(decodeTxnInSlices(input)))).toEqual(outcome(() => decodeTxn(input)));
    }),
    { numRuns: searchSize(1000) },
  );
});

test("thousands of deeply nested operations are decoded, and encoded for the log, in slices", () => {
  const putOp = { request: { case: "requestPut", value: { key: Uint8Array.of(1) } } } as const;
  const message = create(TxnRequestSchema, wrapInTxns({ success: Array.from({ length: 5000 }, () => putOp) }, 3));
  expect([...decodeTxnInSlices(toBinary(TxnRequestSchema, message))]).toHaveLength(10);
});

test("the fast codec for renewals matches the generated codec, also on repeated and unknown fields", async () => {
  const suffix = fc.constantFrom([], [0x08, 0x05], [0x10, 0x01]);
  await fc.assert(
    fc.property(header, int64, int64, suffix, (headerInit, ID, TTL, extra) => {
      const request = toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID }));
      const wire = Uint8Array.of(...request, ...extra);
      expect(decodeKeepAlive(wire)).toEqual(decodeRequest(LeaseKeepAliveRequestSchema, wire));
      const response = create(LeaseKeepAliveResponseSchema, { header: headerInit, ID, TTL });
      expect(encodeKeepAliveResponse(response)).toEqual(toBinary(LeaseKeepAliveResponseSchema, response));
    }),
  );
});
