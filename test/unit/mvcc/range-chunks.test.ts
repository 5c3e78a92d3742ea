import { create, toBinary, type MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { RangeChunks } from "../../../server/mvcc/range-chunks.ts";
import { StreamedRange } from "../../../server/mvcc/streamed-range.ts";
import {
  RangeRequest_SortTarget as SortTarget,
  RangeRequestSchema,
  RangeResponseSchema,
  RangeStreamResponseSchema,
  type RangeResponse,
} from "../../../server/proto/gen/rpc_pb.js";
import { bytes, TestMachine } from "../../support/test-machine.ts";

type Init = MessageInitShape<typeof RangeRequestSchema>;

/** All pieces, with something done before each. */
function piecesOf(
  m: TestMachine,
  init: Init,
  before: (at: number) => void = () => undefined,
): readonly RangeResponse[] {
  const { mvcc } = m.machine;
  const pieces = new RangeChunks(mvcc, mvcc, create(RangeRequestSchema, init));
  const all: RangeResponse[] = [];
  while (!pieces.isDone) {
    before(all.length);
    all.push(m.run(m.run(pieces.next()).read));
  }
  return all;
}

/** As clients merge them: lists are joined, of the rest the last one counts. */
function merged(pieces: readonly RangeResponse[]): unknown {
  const last = pieces.at(-1);
  return plain({ ...last, kvs: pieces.flatMap(({ kvs }) => kvs) } as RangeResponse);
}

function plain({ header, kvs, more, count }: RangeResponse): unknown {
  return { header, kvs, more, count };
}

const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };

test("the pieces of a range are merged to what Range answers, whatever is written meanwhile", () => {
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
  fc.assert(
    fc.property(fc.array(operation, { minLength: 8, maxLength: 30 }), request, (operations, init) => {
      const m = new TestMachine();
      const write = ({ key, size }: { readonly key: number; readonly size: number }): void => {
        if (size < 0) m.delete(`k${String(key)}`);
        else m.put(`k${String(key)}`, "x".repeat(size));
      };
      for (const each of operations) write(each);
      const { mvcc } = m.machine;
      fc.pre(init.revision <= BigInt(mvcc.currentRevision));
      const expected = plain(m.range({ ...ALL, ...init }));
      const pieces = piecesOf(m, { ...ALL, ...init }, (at) => {
        if (at > 0) for (const each of operations.slice(0, 5)) write(each);
      });
      expect(merged(pieces)).toEqual({ ...(expected as object), ...(init.countOnly && { more: false }) });
      for (const { kvs, header } of pieces.slice(0, -1)) expect([kvs.length > 0, header]).toEqual([true, undefined]);
      for (const piece of pieces) {
        const size = toBinary(RangeResponseSchema, piece).length;
        expect(size < 1_100_000 || piece.kvs.length === 1).toBe(true);
      }
    }),
    { numRuns: 40 },
  );
});

test("what is behind the limit is counted before the last piece, over many slices", () => {
  const m = new TestMachine();
  for (let i = 0; i < 12_000; i++) m.put(`k${String(i).padStart(5, "0")}`, "x");
  const pieces = piecesOf(m, { ...ALL, limit: 7000n });
  expect(pieces.map(({ more, count }) => [more, count])).toEqual([
    [false, 0n],
    [true, 12_000n],
  ]);
  expect(pieces.flatMap(({ kvs }) => kvs)).toHaveLength(7000);
});

test("the last piece has keys, though only dead ones follow a large one", () => {
  const m = new TestMachine();
  m.put("a", "x");
  m.put("b", "x".repeat(1_200_000));
  for (let i = 0; i < 6000; i++) m.put(`c${String(i)}`, "x");
  m.apply({ deleteRange: { key: bytes("c"), rangeEnd: bytes("d") } });
  expect(piecesOf(m, ALL).map(({ kvs }) => kvs.length)).toEqual([1, 1]);
});

test.each([
  [SortTarget.VALUE, 1, "cba"],
  [SortTarget.MOD, 1, "bca"],
  [SortTarget.VALUE, 400_000, "abc"],
  [SortTarget.MOD, 400_000, "abc"],
])(
  "sort target %i orders values of %i bytes only if they are one piece (etcd's TestKVGetStream)",
  (sortTarget, length, order) => {
    const m = new TestMachine();
    for (const [key, value] of [
      ["b", "2"],
      ["c", "1"],
      ["a", "3"],
    ] as const)
      m.put(key, value.repeat(length));
    const keys = piecesOf(m, { ...ALL, sortTarget }).flatMap(({ kvs }) => kvs.map(({ key }) => key));
    expect(Buffer.concat(keys).toString()).toBe(order);
  },
);

test("a message is what the generated codec makes of it", () => {
  const m = new TestMachine();
  for (const key of ["a", "b"]) m.put(key, "x".repeat(1_000_000));
  const pieces = piecesOf(m, ALL);
  expect(pieces).toHaveLength(2);
  for (const piece of pieces) {
    const message = new StreamedRange(piece as never);
    expect(Buffer.from(toBinary(RangeStreamResponseSchema, message)).equals(message.takeEncoded())).toBe(true);
  }
});

test("all pieces together leave no more in the cache than one read does", () => {
  const m = new TestMachine();
  for (let at = 0; at < 20; at++) m.put(`k${String(at)}`, "x".repeat(1_000_000));
  const cache = {
    record: () => undefined,
    peek: () => undefined,
    countLookups: () => undefined,
    admits: () => true,
    cacheFetched: vi.fn(),
  };
  const pieces = new RangeChunks(m.machine.mvcc, cache, create(RangeRequestSchema, ALL));
  while (!pieces.isDone) {
    const { read } = m.run(pieces.next());
    for (let step = read.next(); !step.done;) step = read.next([new Uint8Array(1_000_000)]);
  }
  expect(cache.cacheFetched).toHaveBeenCalledTimes(5);
});
