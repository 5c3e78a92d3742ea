import { create, fromBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import type { RevisionKey } from "#/server/storage/backend/revision.ts";
import { Doorkeeper } from "#/server/state/mvcc/doorkeeper.ts";
import { fetchRecords, type Fetching } from "#/server/state/mvcc/fetching.ts";
import { readRange } from "#/server/state/mvcc/range-wire-response.ts";
import { ValueCache } from "#/server/state/mvcc/value-cache.ts";
import { RangeRequestSchema, RangeResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

const NO_CACHE = {
  record: () => undefined,
  peek: () => undefined,
  countLookups: () => undefined,
  admitsLargeRead: () => false,
  cacheFetched: () => undefined,
};

function revisions(from: number, count: number): RevisionKey[] {
  return Array.from({ length: count }, (_, index) => ({ main: from + index, sub: 0, isTombstone: false }));
}

function runFetch<T>(read: Fetching<T>, recordOf: (revision: RevisionKey) => Uint8Array): T {
  let step = read.next();
  while (!step.done) step = read.next(typeof step.value === "object" ? step.value.map(recordOf) : undefined);
  return step.value;
}

test("a cached record does not retain the buffer that it was fetched in", () => {
  const { mvcc } = new TestMachine().machine;
  const sharedBytes = Uint8Array.of(1, 2, 3);
  const parts = [sharedBytes.subarray(0, 1), sharedBytes.subarray(1)];
  runFetch(fetchRecords(mvcc, revisions(1, 2)), ({ main }) => parts[main - 1]!);
  const cached = revisions(1, 2).map((revision) => mvcc.record(revision)!);
  expect(cached.map((record) => [...record])).toEqual([[1], [2, 3]]);
  expect(cached.some(({ buffer }) => buffer === sharedBytes.buffer)).toBe(false);
});

test("a small read is cached immediately, and a large one only if it is repeated soon", () => {
  const doorkeeper = new Doorkeeper();
  const countCached = (from: number, count: number): number => {
    let cachedCount = 0;
    const cache = {
      ...NO_CACHE,
      admitsLargeRead: ([first]: readonly RevisionKey[]) => doorkeeper.admits(first!),
      cacheFetched: () => cachedCount++,
    };
    runFetch(fetchRecords(cache, revisions(from, count)), () => new Uint8Array(10));
    return cachedCount;
  };
  expect([countCached(1, 31), countCached(1, 2000), countCached(2, 2000), countCached(1, 2000)]).toEqual([
    31, 0, 0, 2000,
  ]);
  for (let other = 1000; other < 1200; other++) countCached(other, 40);
  expect(countCached(1, 2000)).toBe(0);
});

test.each([
  [1_000_000, true],
  [100_000, false],
])("with a cache of %i bytes, a page whose bounds have shifted is cached: %s", (valueCacheBytes, isCached) => {
  const { mvcc, sizes } = new TestMachine({ valueCacheBytes }).machine;
  sizes.addRows(1000, 1000);
  const inKeyOrder = revisions(0, 1000).flatMap(({ main }) => revisions(1 + ((main * 7919 + 500) % 1000), 1));
  const page = (from: number) => inKeyOrder.slice(from, from + 100);
  for (const from of [0, 100, 200, 300, 101]) runFetch(fetchRecords(mvcc, page(from)), () => Uint8Array.of(1));
  expect(inKeyOrder.filter((revision) => mvcc.peek(revision))).toEqual(isCached ? page(101) : []);
});

test("a read of two large values counts as large, but a read of one does not", () => {
  const cachedCounts = [1, 2].map((count) => {
    let cachedCount = 0;
    const versions = revisions(1, count).map((revision) => Object.assign(revision, { rowBytes: 300_000 }));
    runFetch(fetchRecords({ ...NO_CACHE, cacheFetched: () => cachedCount++ }, versions), () => new Uint8Array(300_000));
    return cachedCount;
  });
  expect(cachedCounts).toEqual([1, 0]);
});

test("a large read of cached records evicts nothing", () => {
  const values = new ValueCache(2 * 100 * (1000 + 128));
  const all = revisions(1, 190);
  values.get(0, 0);
  for (const { main } of all) values.set(main, 0, new Uint8Array(1000));
  const cache = {
    ...NO_CACHE,
    record: ({ main }: RevisionKey) => values.get(main, 0),
    peek: ({ main }: RevisionKey) => values.peek(main, 0),
  };
  const { bytes } = values;
  expect(fetchRecords(cache, all).next().done).toBe(true);
  expect(values.bytes).toBe(bytes);
});

test("many small fetched records share a few buffers", () => {
  const records = runFetch(fetchRecords(NO_CACHE, revisions(1, 2000)), ({ main }) => new Uint8Array(100).fill(main));
  expect(records.every((record, index) => record.length === 100 && record[99] === ((index + 1) & 0xff))).toBe(true);
  expect(new Set(records.map(({ buffer }) => buffer)).size).toBeLessThan(10);
});

/**
 * Stores values of 1 to 2 KB. Returns a function that reads all keys with a prefix, bypassing the cache. Each fetched
 * record is shortened by `missingBytes`.
 */
function createPrefixReader(missingBytes = 0) {
  const member = new TestMachine();
  for (const prefix of ["a", "b"])
    for (let index = 1000; index < 2200; index++) member.put(`${prefix}${index}`, prefix.repeat(index));
  const { mvcc } = member.machine;
  return (prefix: string) => {
    const request = create(RangeRequestSchema, { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix}~`) });
    return runFetch(readRange(mvcc, NO_CACHE, request), (revision) => mvcc.record(revision)!.subarray(missingBytes));
  };
}

test("a range response keeps its keys after its buffer is reused for the next one", () => {
  const list = createPrefixReader();
  const first = list("a");
  const { kvs } = first;
  const wire = first.takeEncoded();
  const second = fromBinary(RangeResponseSchema, list("b").takeEncoded());
  for (const [prefix, found] of [
    ["a", kvs],
    ["a", fromBinary(RangeResponseSchema, wire).kvs],
    ["b", second.kvs],
  ] as const) {
    const strings = found.map(({ key, value }) => Buffer.concat([key, value]).toString());
    expect(strings).toEqual(
      Array.from({ length: 1200 }, (_, index) => `${prefix}${index + 1000}${prefix.repeat(index + 1000)}`),
    );
  }
  expect(() => first.takeEncoded()).toThrow("a response is not read after it was sent");
});

test("records that are shorter than their indexed size cause an error instead of leaking old buffer contents", () => {
  expect(() => createPrefixReader(1)("a").takeEncoded()).toThrow("records are as long as the index says");
});

test.each([
  [2048, 0],
  [2049, 1],
  [4097, 2],
])("a read of %i cached records pauses %i times", (count, pauses) => {
  const record = Uint8Array.of(1);
  const cache = { ...NO_CACHE, record: () => record, peek: () => record };
  const wanted = Array.from({ length: count }, (_, main) => ({ main, sub: 0 }));
  expect([...fetchRecords(cache, wanted)]).toEqual(Array(pauses).fill(undefined));
});
