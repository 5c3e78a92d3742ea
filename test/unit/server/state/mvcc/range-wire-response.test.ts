import { create, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { isBorrowedBuffer, MAX_POOLED_BYTES } from "#/server/lib/base/buffer-pool.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { TINY_BYTES } from "#/server/lib/memory/client-limits.ts";
import { RECORD_OVERHEAD_BYTES } from "#/server/state/mvcc/key-version.ts";
import { RangeResponseBuffer } from "#/server/state/mvcc/range-response-buffer.ts";
import { buildRangeResponse, RangeWireResponse, readRange } from "#/server/state/mvcc/range-wire-response.ts";
import { decodeRecord, encodeRecord, withoutValue } from "#/server/state/mvcc/record-codec.ts";
import { SLICE_BYTES, wireResponseEncoder } from "#/server/state/mvcc/wire-response.ts";
import type { RangeFrame } from "#/server/state/mvcc/range-plan.ts";
import { RangeRequestSchema, RangeResponseSchema, type RangeResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { BATCH_BYTES } from "#/server/state/mvcc/fetching.ts";
import { bytes as utf8, TestMachine, text } from "#/test/support/storage/test-machine.ts";
import { recordsSize } from "#/server/state/mvcc/wire-response.ts";

const encode = wireResponseEncoder(RangeResponseSchema);
const counter = fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 2 ** 40 }));
const record = fc
  .record({
    key: fc.uint8Array({ minLength: 1, maxLength: 40 }),
    value: fc.uint8Array({ maxLength: 300 }),
    createRevision: counter,
    modRevision: counter,
    version: counter,
    lease: fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
  })
  .map(({ key, value, ...metadata }) => encodeRecord(key, value, metadata));
const id = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const frame = fc
  .record({ clusterId: id, memberId: id, revision: counter, raftTerm: counter, count: counter, more: fc.boolean() })
  .chain(({ clusterId, memberId, revision, raftTerm, count, more }) =>
    fc.boolean().map((isKeysOnly): RangeFrame => ({
      header: {
        $typeName: "etcdserverpb.ResponseHeader",
        clusterId,
        memberId,
        revision: BigInt(revision),
        raftTerm: BigInt(raftTerm),
      },
      count,
      more,
      strip: isKeysOnly ? withoutValue : undefined,
      sortAndLimit: undefined,
    })),
  );

describe("a range response", () => {
  test("decoded records keep no larger buffer in memory", async () => {
    await fc.assert(
      fc.property(frame, record, (rangeFrame, bytes) => {
        const [{ key }] = new RangeWireResponse({ ...rangeFrame, strip: undefined }, [bytes]).kvs;
        expect(key.buffer.byteLength).toBe(bytes.length);
      }),
    );
  });

  test("a response that is completed in its buffer has the same bytes as a copied one", async () => {
    await fc.assert(
      fc.property(frame, fc.array(record), (anyFrame, records) => {
        const rangeFrame = { ...anyFrame, strip: undefined };
        const buffer = new RangeResponseBuffer(recordsSize(records));
        runToCompletion(buffer.add(records));
        const response = new RangeWireResponse(rangeFrame, buffer);
        runToCompletion(response.encode(true));
        expect(encode(response)).toEqual(encode(new RangeWireResponse(rangeFrame, records)));
      }),
    );
  });

  test("a range response encodes to the same bytes as with the generated codec", async () => {
    await fc.assert(
      fc.property(frame, fc.array(record, { maxLength: 30 }), (rangeFrame, records) => {
        const kvs = records.map((bytes) => {
          const kv = decodeRecord(bytes);
          return rangeFrame.strip ? { ...kv, value: new Uint8Array() } : kv;
        });
        const message: RangeResponse = {
          $typeName: "etcdserverpb.RangeResponse",
          header: rangeFrame.header,
          kvs,
          more: rangeFrame.more,
          count: BigInt(rangeFrame.count),
        };
        const response = new RangeWireResponse(rangeFrame, records);
        expect(Buffer.from(encode(response)).equals(toBinary(RangeResponseSchema, message))).toBe(true);
        expect(response.kvs).toEqual(kvs);
      }),
    );
  });

  test("encoding first reserves memory, and then yields after every 2,000 records", async () => {
    const records = Array.from({ length: 9000 }, (_, n) =>
      encodeRecord(new TextEncoder().encode(`k${n}`), new Uint8Array(20), {
        createRevision: n,
        modRevision: n,
        version: 1,
        lease: 0n,
      }),
    );
    const header = (await fc.sample(frame, { numRuns: 1 }))[0]?.header;
    if (!header) throw new Error("expected the sample to have a header");
    const response = new RangeWireResponse(
      { header, count: records.length, more: false, strip: undefined, sortAndLimit: undefined },
      records,
    );
    expect([...response.encode()]).toEqual([response.takeEncoded().length, undefined, undefined, undefined, undefined]);
    expect(response.takeEncoded().length).toBeGreaterThan(9000 * 20);
  });

  test("the encoder also accepts a plain message", () => {
    const message: RangeResponse = { $typeName: "etcdserverpb.RangeResponse", kvs: [], more: true, count: 7n };
    expect([...encode(message)]).toEqual([0x18, 1, 0x20, 7]);
  });
});

test.each([
  ["short keys reserves one batch", 10, 1],
  ["more than a MiB of keys reserves one batch and those keys", 30_000, 2],
])("a keys-only range over large values and %s", (_, keyLength, reservationCount) => {
  const writer = new TestMachine();
  const keys = Array.from({ length: 48 }, (_key, n) => String(n).padStart(keyLength, "0"));
  for (const key of keys) writer.put(key, "v".repeat(BATCH_BYTES / 16));
  const member = writer.restarted();
  const { mvcc } = member.machine;
  const reading = readRange(
    mvcc,
    mvcc,
    create(RangeRequestSchema, { key: utf8("0"), rangeEnd: utf8("1"), keysOnly: true }),
  );
  const reservations = [];
  let step = reading.next();
  while (!step.done) {
    if (typeof step.value === "number") reservations.push(step.value);
    step = reading.next(step.value?.map?.((revision) => member.fetch(revision)));
  }
  expect(step.value.kvs.map(({ key, value }) => text(key) + text(value))).toEqual(keys);
  expect([reservations[0], reservations.length]).toEqual([BATCH_BYTES, reservationCount]);
});

const PLAIN_FRAME = { header: undefined, count: 0, more: false, strip: undefined, sortAndLimit: undefined };
const METADATA = { createRevision: 1, modRevision: 1, version: 1, lease: 0n };

function recordsOf(count, valueBytes) {
  return Array.from({ length: count }, (_, n) =>
    encodeRecord(utf8(String(10_000 + n)), new Uint8Array(valueBytes), METADATA),
  );
}

/** Builds a response from records that are all cached, or all fetched. Also returns the memory that it has reserved. */
function build(records, frameFields = {}, isCached = true) {
  const neededVersions = records.map(({ length }, main) => ({ main, sub: 0, rowBytes: 17 + length }));
  const lookUp = ({ main }) => (isCached ? records[main] : undefined);
  const cache = { record: lookUp, peek: lookUp, countLookups() {}, admitsLargeRead: () => false, cacheFetched() {} };
  const building = buildRangeResponse(cache, { neededVersions, frame: { ...PLAIN_FRAME, ...frameFields } });
  const reservations = [];
  let step = building.next();
  for (; !step.done; step = building.next(step.value?.map?.(({ main }) => records[main])))
    if (typeof step.value === "number") reservations.push(step.value);
  return { response: step.value, reservations };
}

function* lastThree(batches) {
  const records = [];
  for (const batch of batches) records.push(...(yield* batch));
  return records.slice(-3).toReversed();
}

describe.each([
  ["a few fetched records", 31, 10, false],
  ["many fetched records", 600, 10, false],
  ["many cached records", 600, 10, true],
  ["more than one batch of values", 3, BATCH_BYTES / 2, false],
])("a response of %s", (_, count, valueBytes, isCached) => {
  test.each([
    ["unchanged", {}],
    ["without values", { strip: withoutValue }],
    ["sorted and limited", { sortAndLimit: lastThree }],
    ["sorted and limited, without values", { strip: withoutValue, sortAndLimit: lastThree }],
  ])("has the bytes of the generated codec with its records %s", (_name, fields) => {
    const records = recordsOf(count, valueBytes);
    const selected = fields.sortAndLimit ? records.slice(-3).toReversed() : records;
    const kvs = selected.map((bytes) => ({ ...decodeRecord(bytes), ...(fields.strip && { value: new Uint8Array() }) }));
    const expected = toBinary(RangeResponseSchema, create(RangeResponseSchema, { kvs, more: true, count: 7n }));
    for (const isInPlace of [undefined, false, true]) {
      const { response } = build(records, { ...fields, more: true, count: 7 }, isCached);
      if (isInPlace !== undefined) runToCompletion(response.encode(isInPlace));
      expect([response.byteLength, Buffer.compare(response.takeEncoded(), expected)]).toEqual([expected.length, 0]);
    }
  });
});

test.each([
  [31, 3000, false, false],
  [32, 3000, false, true],
  [32, 3000, true, false],
  [8191, 1, true, false],
  [8192, 1, true, true],
  [2, MAX_POOLED_BYTES / 2, true, true],
])(
  "a response of %i values of %i bytes (cached: %s) needs no second copy: %s",
  (count, valueBytes, isCached, isInPlace) => {
    const { response } = build(recordsOf(count, valueBytes), {}, isCached);
    expect([...response.encode(true)].length === 0).toBe(isInPlace);
    expect(isBorrowedBuffer(response.takeEncoded())).toBe(true);
  },
);

test.each([
  [TINY_BYTES, []],
  [TINY_BYTES + 1, [TINY_BYTES + 1]],
])("records or a message of %i bytes reserve %j", (bytes, expected) => {
  expect(build([new Uint8Array(bytes - 17 - RECORD_OVERHEAD_BYTES)]).reservations).toEqual(expected);
  expect([...new RangeWireResponse(PLAIN_FRAME, [new Uint8Array(bytes - 3)]).encode()]).toEqual(expected);
});

test.each([
  ["five records of half a slice", () => new RangeWireResponse(PLAIN_FRAME, recordsOf(5, SLICE_BYTES / 2)), 2],
  ["a buffer of more than two slices", () => build(recordsOf(32, SLICE_BYTES / 16), {}, false).response, 2],
  ["1,999 keys", () => build(recordsOf(1999, 1), { strip: withoutValue }).response, 0],
  ["2,000 keys, which are stripped and written", () => build(recordsOf(2000, 1), { strip: withoutValue }).response, 2],
])("encoding pauses in proportion to its work: %s", (_, createResponse, pauses) => {
  expect([...createResponse().encode()].filter((step) => step === undefined)).toHaveLength(pauses);
});

test("a buffered response can be decoded until it is sent, and never afterwards", () => {
  const records = recordsOf(32, 10);
  const [read, sent] = [build(records, {}, false).response, build(records, {}, false).response];
  expect(read.kvs).toEqual(records.map((bytes) => decodeRecord(new Uint8Array(bytes))));
  sent.takeEncoded();
  expect(() => sent.kvs).toThrow("a response is not read after it was sent");
});

test("a response hands its encoded buffer over only once", () => {
  const response = new RangeWireResponse(PLAIN_FRAME, recordsOf(2, 10));
  runToCompletion(response.encode());
  expect(response.takeEncoded()).not.toBe(response.takeEncoded());
});
