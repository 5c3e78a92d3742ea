import { create, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { RangeChunks } from "#/server/state/mvcc/range-chunks.ts";
import { StreamedRange } from "#/server/state/mvcc/streamed-range.ts";
import {
  RangeRequestSchema,
  RangeResponseSchema,
  RangeStreamResponseSchema,
  type RangeResponse,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

type Init = MessageInitShape<typeof RangeRequestSchema>;

/** Reads all chunks of a range, calling `beforeChunk` before each one. */
function readChunks(
  member: TestMachine,
  init: Init,
  beforeChunk: (index: number) => void = () => undefined,
): readonly RangeResponse[] {
  const { mvcc } = member.machine;
  const chunks = new RangeChunks(mvcc, mvcc, create(RangeRequestSchema, init));
  const all: RangeResponse[] = [];
  while (!chunks.isDone) {
    beforeChunk(all.length);
    all.push(member.run(member.run(chunks.next()).read));
  }
  return all;
}

/** Merges chunks as clients do: concatenates the keys, and takes the other fields from the last chunk. */
function mergeChunks(chunks: readonly RangeResponse[]): unknown {
  const last = chunks.at(-1);
  return responseFields({ ...last, kvs: chunks.flatMap(({ kvs }) => kvs) } as RangeResponse);
}

function responseFields({ header, kvs, more, count }: RangeResponse): unknown {
  return { header, kvs, more, count };
}

const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };

test("the merged chunks equal the Range response, despite concurrent writes", async () => {
  const operation = fc.record({
    key: fc.integer({ min: 0, max: 20 }),
    size: fc.constantFrom(-1, 3, 400_000, 1_500_000),
  });
  const request = fc.record({
    limit: fc.constantFrom(0n, -1n, 1n, 5n, 21n),
    keysOnly: fc.boolean(),
    countOnly: fc.boolean(),
    revision: fc.integer({ min: -1, max: 8 }).map(BigInt),
  });
  await fc.assert(
    fc.property(fc.array(operation, { minLength: 8, maxLength: 30 }), request, (operations, init) => {
      const member = new TestMachine();
      const write = ({ key, size }: { readonly key: number; readonly size: number }): void => {
        if (size < 0) member.delete(`k${String(key)}`);
        else member.put(`k${String(key)}`, "x".repeat(size));
      };
      for (const change of operations) write(change);
      const { mvcc } = member.machine;
      fc.pre(init.revision <= BigInt(mvcc.currentRevision));
      const expected = responseFields(member.range({ ...ALL, ...init }));
      const chunks = readChunks(member, { ...ALL, ...init }, (index) => {
        if (index > 0) for (const change of operations.slice(0, 5)) write(change);
      });
      expect(mergeChunks(chunks)).toEqual({ ...(expected as object), ...(init.countOnly && { more: false }) });
      for (const { kvs, header } of chunks.slice(0, -1)) expect([kvs.length > 0, header]).toEqual([true, undefined]);
      for (const chunk of chunks) {
        const size = toBinary(RangeResponseSchema, chunk).length;
        expect(size < 1_100_000 || chunk.kvs.length === 1).toBe(true);
      }
    }),
    { numRuns: searchSize(40) },
  );
});

test("keys beyond the limit are counted over many slices before the last chunk", () => {
  const member = new TestMachine();
  for (let i = 0; i < 12_000; i++) member.put(`k${String(i).padStart(5, "0")}`, "x");
  const chunks = readChunks(member, { ...ALL, limit: 7000n });
  expect(chunks.map(({ more, count }) => [more, count])).toEqual([
    [false, 0n],
    [true, 12_000n],
  ]);
  expect(chunks.flatMap(({ kvs }) => kvs)).toHaveLength(7000);
});

test("the last chunk is not empty, even if only deleted keys follow a large value", () => {
  const member = new TestMachine();
  member.put("a", "x");
  member.put("b", "x".repeat(1_200_000));
  for (let i = 0; i < 6000; i++) member.put(`c${String(i)}`, "x");
  member.apply({ deleteRange: { key: bytes("c"), rangeEnd: bytes("d") } });
  expect(readChunks(member, ALL).map(({ kvs }) => kvs.length)).toEqual([1, 1]);
});

test("a streamed chunk encodes to the same bytes as with the generated codec", () => {
  const member = new TestMachine();
  for (const key of ["a", "b"]) member.put(key, "x".repeat(1_000_000));
  const chunks = readChunks(member, ALL);
  expect(chunks).toHaveLength(2);
  for (const chunk of chunks) {
    const message = new StreamedRange(chunk as never);
    expect(Buffer.from(toBinary(RangeStreamResponseSchema, message)).equals(message.takeEncoded())).toBe(true);
  }
});

test("all chunks together cache no more records than a single read does", () => {
  const member = new TestMachine();
  for (let index = 0; index < 20; index++) member.put(`k${String(index)}`, "x".repeat(1_000_000));
  const cache = {
    record: () => undefined,
    peek: () => undefined,
    countLookups: () => undefined,
    admitsLargeRead: () => true,
    cacheFetched: vi.fn(),
  };
  const chunks = new RangeChunks(member.machine.mvcc, cache, create(RangeRequestSchema, ALL));
  while (!chunks.isDone) {
    const { read } = member.run(chunks.next());
    for (let step = read.next(); !step.done;) step = read.next([new Uint8Array(1_000_000)]);
  }
  expect(cache.cacheFetched).toHaveBeenCalledTimes(5);
});
