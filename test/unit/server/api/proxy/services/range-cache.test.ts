import { create, type MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RangeRequestSchema, RangeResponseSchema, type RangeRequest } from "#/server/lib/proto/gen/rpc_pb.js";
import { RangeCache } from "#/server/api/proxy/services/range-cache.ts";

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));
const keys = (key: string, end = "") => ({ key: bytes(key), rangeEnd: bytes(end) });
const rangeRequest = (key: string, end = "", options: MessageInitShape<typeof RangeRequestSchema> = {}): RangeRequest =>
  create(RangeRequestSchema, { ...keys(key, end), serializable: true, ...options });
const rangeResponse = (count: bigint) => create(RangeResponseSchema, { count });

function cacheWith(...requests: readonly RangeRequest[]): RangeCache {
  const cache = new RangeCache();
  for (const request of requests) cache.begin(request).store(rangeResponse(1n));
  return cache;
}

test("serves a serializable read from the cached result of the same linearizable read", () => {
  const cache = new RangeCache();
  cache.begin(rangeRequest("a", "", { serializable: false })).store(rangeResponse(7n));
  expect(cache.get(rangeRequest("a"))?.count).toBe(7n);
});

test("serves a cached response only for the same request", () => {
  const cache = new RangeCache();
  cache.begin(rangeRequest("a")).store(rangeResponse(1n));
  expect(cache.get(rangeRequest("a"))?.count).toBe(1n);
  expect(cache.get(rangeRequest("a", "", { keysOnly: true }))).toBeUndefined();
});

test.each([
  ["the cached key", rangeRequest("b"), keys("b"), true],
  ["another key", rangeRequest("b"), keys("a"), false],
  ["a key that starts with the cached key", rangeRequest("b"), keys("b\0"), false],
  ["a range that contains the cached key", rangeRequest("b"), keys("a", "c"), true],
  ["a range that ends before the cached key", rangeRequest("b"), keys("a", "b"), false],
  ["a key in the cached range", rangeRequest("a", "c"), keys("b"), true],
  ["the exclusive end of the cached range", rangeRequest("a", "c"), keys("c"), false],
  ["a key in a cached open-ended range", rangeRequest("a", "\0"), keys("zz"), true],
  ["everything", rangeRequest("m"), keys("\0", "\0"), true],
  ["a range before a cached open-ended range", rangeRequest("m", "\0"), keys("a", "m"), false],
])("invalidates only overlapping entries on a write to %s", (_label, request, changed, isInvalidated) => {
  const cache = cacheWith(request);
  cache.invalidate(changed);
  expect(cache.get(request) === undefined).toBe(isInvalidated);
});

test("keeps a read at a fixed revision despite writes, until that revision is compacted", () => {
  const fixedRevisionRead = rangeRequest("a", "", { revision: 5n });
  const cache = cacheWith(fixedRevisionRead);
  cache.invalidate(keys("a"));
  expect(cache.get(fixedRevisionRead)?.count).toBe(1n);
  cache.compact(5n);
  expect(cache.get(fixedRevisionRead)?.count).toBe(1n);
  cache.compact(6n);
  expect(() => cache.get(fixedRevisionRead)).toThrow(expect.objectContaining({ fault: "compacted" }));
  expect(cache.size).toBe(0);
});

test("does not cache a response if its keys changed while the read was in flight", () => {
  const cache = new RangeCache();
  const stale = cache.begin(rangeRequest("a", "c"));
  const untouched = cache.begin(rangeRequest("x"));
  cache.invalidate(keys("b"));
  stale.store(rangeResponse(1n));
  untouched.store(rangeResponse(2n));
  expect(cache.get(rangeRequest("a", "c"))).toBeUndefined();
  expect(cache.get(rangeRequest("x"))?.count).toBe(2n);
});

test("evicts the least recently used response", () => {
  const cache = new RangeCache({ maxEntries: 2 });
  for (const key of ["a", "b"]) cache.begin(rangeRequest(key)).store(rangeResponse(1n));
  cache.get(rangeRequest("a"));
  cache.begin(rangeRequest("c")).store(rangeResponse(1n));
  expect(["a", "b", "c"].filter((key) => cache.get(rangeRequest(key)))).toEqual(["a", "c"]);
});

test("never returns a stale response for any sequence of reads and writes", async () => {
  const key = fc.constantFrom("a", "b", "c", "d");
  const step = fc.record({ write: fc.boolean(), key, end: fc.constantFrom("", "c", "e", "\0") });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const cache = new RangeCache({ maxEntries: 5 });
      const versions = new Map<string, bigint>();
      let version = 0n;
      for (const { write, key: first, end } of steps) {
        const touched = ["a", "b", "c", "d"].filter((name) =>
          end === "" ? name === first : name >= first && (end === "\0" || name < end),
        );
        if (write) {
          version++;
          for (const name of touched) versions.set(name, version);
          cache.invalidate(keys(first, end));
          continue;
        }
        const newest = touched.map((name) => versions.get(name) ?? 0n).reduce((a, b) => (a > b ? a : b), 0n);
        const cached = cache.get(rangeRequest(first, end));
        if (cached) expect(cached.count).toBe(newest);
        else cache.begin(rangeRequest(first, end)).store(rangeResponse(newest));
      }
    }),
  );
});
