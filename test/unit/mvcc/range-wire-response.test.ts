import { create, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { runToCompletion } from "../../../server/base/slices.ts";
import { RangeResponseBuffer } from "../../../server/mvcc/range-response-buffer.ts";
import { RangeWireResponse, readRange } from "../../../server/mvcc/range-wire-response.ts";
import { decodeRecord, encodeRecord, withoutValue } from "../../../server/mvcc/record-codec.ts";
import { wireResponseEncoder } from "../../../server/mvcc/wire-response.ts";
import type { RangeFrame } from "../../../server/mvcc/range-plan.ts";
import { RangeRequestSchema, RangeResponseSchema, type RangeResponse } from "../../../server/proto/gen/rpc_pb.js";
import { BATCH_BYTES } from "../../../server/mvcc/fetching.ts";
import { bytes as utf8, TestMachine, text } from "../../support/storage/test-machine.ts";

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
  test("decoded records keep no larger buffer in memory", () => {
    fc.assert(
      fc.property(frame, record, (rangeFrame, bytes) => {
        const [{ key }] = new RangeWireResponse({ ...rangeFrame, strip: undefined }, [bytes]).kvs;
        expect(key.buffer.byteLength).toBe(bytes.length);
      }),
    );
  });

  test("a response that is completed in its buffer has the same bytes as a copied one", () => {
    fc.assert(
      fc.property(frame, fc.array(record), (anyFrame, records) => {
        const rangeFrame = { ...anyFrame, strip: undefined };
        const buffer = new RangeResponseBuffer(
          0x12,
          records.map(({ length }) => ({ rowBytes: 17 + length })),
        );
        runToCompletion(buffer.add(records));
        const response = new RangeWireResponse(rangeFrame, buffer);
        runToCompletion(response.encode(true));
        expect(encode(response)).toEqual(encode(new RangeWireResponse(rangeFrame, records)));
      }),
    );
  });

  test("a range response encodes to the same bytes as with the generated codec", () => {
    fc.assert(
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

  test("encoding first reserves memory, and then yields after every 2,000 records", () => {
    const records = Array.from({ length: 9000 }, (_, n) =>
      encodeRecord(new TextEncoder().encode(`k${n}`), new Uint8Array(20), {
        createRevision: n,
        modRevision: n,
        version: 1,
        lease: 0n,
      }),
    );
    const header = fc.sample(frame, 1)[0]?.header;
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
