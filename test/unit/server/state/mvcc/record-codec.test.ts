import { create, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { KeyValueSchema } from "#/server/lib/proto/gen/kv_pb.js";
import {
  decodeRecord,
  decodeRecordHeader,
  encodeRecord,
  encodeTombstone,
  recordValue,
  withoutValue,
} from "#/server/state/mvcc/record-codec.ts";

const counter = fc.oneof(fc.integer({ min: 0, max: 300 }), fc.maxSafeNat());
const array = fc.uint8Array({ maxLength: 200 });
const lease = fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }));

test("a record encodes to the same bytes as with the generated codec, and round-trips", async () => {
  await fc.assert(
    fc.property(
      array,
      array,
      counter,
      counter,
      counter,
      lease,
      (key, value, createRevision, modRevision, version, id) => {
        const record = encodeRecord(key, value, { createRevision, modRevision, version, lease: id });
        const message = create(KeyValueSchema, {
          key,
          value,
          createRevision: BigInt(createRevision),
          modRevision: BigInt(modRevision),
          version: BigInt(version),
          lease: id,
        });
        expect(Buffer.from(record)).toEqual(Buffer.from(toBinary(KeyValueSchema, message)));
        expect(decodeRecord(record)).toEqual(message);
      },
    ),
  );
});

test("a record and a tombstone match etcd's format byte for byte", () => {
  const metadata = { createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  expect(Buffer.from(encodeRecord(Uint8Array.of(0x61), Uint8Array.of(0x31), metadata)).toString("hex")).toBe(
    "0a01611002180220012a0131",
  );
  expect(Buffer.from(encodeTombstone(Uint8Array.of(0x61))).toString("hex")).toBe("0a0161");
});

test("the empty record that a revision bump leaves behind decodes to an empty message", () => {
  expect(decodeRecord(new Uint8Array())).toEqual(create(KeyValueSchema));
});

test("withoutValue returns the same record with an empty value", async () => {
  await fc.assert(
    fc.property(
      fc.uint8Array({ minLength: 1 }),
      fc.uint8Array({ maxLength: 300 }),
      fc.bigInt({ min: 0n, max: 9n }),
      (key, value, id) => {
        const metadata = { createRevision: 5, modRevision: 300, version: 2, lease: id };
        const record = encodeRecord(key, value, metadata);
        expect(recordValue(record)).toEqual(value);
        expect(withoutValue(record)).toEqual(encodeRecord(key, new Uint8Array(), metadata));
      },
    ),
  );
});

test("records and tombstones use separate buffers, so that a record retains no tombstones", () => {
  const key = Uint8Array.of(1);
  const record = encodeRecord(key, key, { createRevision: 1, modRevision: 1, version: 1, lease: 0n });
  expect(encodeTombstone(key).buffer).not.toBe(record.buffer);
});

test("a record that is cut off gives its key and revisions as long as all of them remain", () => {
  const [key, metadata] = [Uint8Array.of(1, 2), { createRevision: 2, modRevision: 300, version: 7, lease: 0n }];
  const record = encodeRecord(key, new Uint8Array(5), metadata);
  const headerBytes = withoutValue(record).length;
  const header = expect.objectContaining({ key, createRevision: 2n, modRevision: 300n, version: 7n });
  const lengths = Array.from({ length: record.length + 1 }, (_, length) => length);
  expect(lengths.map((length) => decodeRecordHeader(record.subarray(0, length)))).toEqual(
    lengths.map((length) => (length < headerBytes ? undefined : header)),
  );
});

test.each([
  ["a deletion", encodeTombstone(Uint8Array.of(1))],
  ["zeros", new Uint8Array(20)],
  ["a record with its revisions swapped", Uint8Array.of(0x0a, 1, 1, 0x18, 3, 0x10, 2, 0x20, 1)],
])("the bytes of %s are not mistaken for the start of a put", (_, damaged) => {
  expect(decodeRecordHeader(damaged)).toBeUndefined();
});
