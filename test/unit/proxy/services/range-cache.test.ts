import { create, type MessageInitShape } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RangeRequestSchema, RangeResponseSchema, type RangeRequest } from "../../../../server/proto/gen/rpc_pb.js";
import { RangeCache } from "../../../../server/proxy/services/range-cache.ts";

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));
const keys = (key: string, end = "") => ({ key: bytes(key), rangeEnd: bytes(end) });
const rangeRequest = (key: string, end = "", options: MessageInitShape<typeof RangeRequestSchema> = {}): RangeRequest =>
  create(RangeRequestSchema, { ...keys(key, end), serializable: true, ...options });
const rangeResponse = (count: bigint) => create(RangeResponseSchema, { count });

function cacheWith(...requests: readonly RangeRequest[]): RangeCache {
  const cache = new RangeCache();
  for (const request of requests) cache.begin(request, "").store(rangeResponse(1n));
  return cache;
}

test("what was read linearizably answers a serializable read of the same", () => {
  const cache = new RangeCache();
  cache.begin(rangeRequest("a", "", { serializable: false }), "").store(rangeResponse(7n));
  expect(cache.get(rangeRequest("a"), "")?.count).toBe(7n);
});

test("an answer is for the caller who got it and for the same question alone", () => {
  const cache = new RangeCache();
  cache.begin(rangeRequest("a"), "alice").store(rangeResponse(1n));
  expect(cache.get(rangeRequest("a"), "alice")?.count).toBe(1n);
  expect(cache.get(rangeRequest("a"), "bob")).toBeUndefined();
  expect(cache.get(rangeRequest("a", "", { keysOnly: true }), "alice")).toBeUndefined();
});

test.each([
  ["the key itself", rangeRequest("b"), keys("b"), true],
  ["another key", rangeRequest("b"), keys("a"), false],
  ["a key that begins with it", rangeRequest("b"), keys("b\0"), false],
  ["a range over it", rangeRequest("b"), keys("a", "c"), true],
  ["a range that ends before it", rangeRequest("b"), keys("a", "b"), false],
  ["a key in its range", rangeRequest("a", "c"), keys("b"), true],
  ["the end of its range", rangeRequest("a", "c"), keys("c"), false],
  ["a key behind, in a range to the end", rangeRequest("a", "\0"), keys("zz"), true],
  ["everything", rangeRequest("m"), keys("\0", "\0"), true],
  ["a range before a range to the end", rangeRequest("m", "\0"), keys("a", "m"), false],
])("a change of %s", (_label, request, changed, isInvalidated) => {
  const cache = cacheWith(request);
  cache.invalidate(changed);
  expect(cache.get(request, "") === undefined).toBe(isInvalidated);
});

test("what was read at a revision stays whatever changes, until it is compacted", () => {
  const old = rangeRequest("a", "", { revision: 5n });
  const cache = cacheWith(old);
  cache.invalidate(keys("a"));
  expect(cache.get(old, "")?.count).toBe(1n);
  cache.compact(5n);
  expect(cache.get(old, "")?.count).toBe(1n);
  cache.compact(6n);
  expect(() => cache.get(old, "")).toThrow(expect.objectContaining({ fault: "compacted" }));
  expect(cache.size).toBe(0);
});

test("an answer that a change overtook is not kept", () => {
  const cache = new RangeCache();
  const stale = cache.begin(rangeRequest("a", "c"), "");
  const untouched = cache.begin(rangeRequest("x"), "");
  cache.invalidate(keys("b"));
  stale.store(rangeResponse(1n));
  untouched.store(rangeResponse(2n));
  expect(cache.get(rangeRequest("a", "c"), "")).toBeUndefined();
  expect(cache.get(rangeRequest("x"), "")?.count).toBe(2n);
});

test("the answer that was not asked for longest makes room", () => {
  const cache = new RangeCache(2);
  for (const key of ["a", "b"]) cache.begin(rangeRequest(key), "").store(rangeResponse(1n));
  cache.get(rangeRequest("a"), "");
  cache.begin(rangeRequest("c"), "").store(rangeResponse(1n));
  expect(["a", "b", "c"].filter((key) => cache.get(rangeRequest(key), ""))).toEqual(["a", "c"]);
});

test("whatever is asked, kept and changed: nothing older than the last change of its keys is answered", () => {
  const key = fc.constantFrom("a", "b", "c", "d");
  const step = fc.record({ write: fc.boolean(), key, end: fc.constantFrom("", "c", "e", "\0") });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const cache = new RangeCache(5);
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
        const cached = cache.get(rangeRequest(first, end), "");
        if (cached) expect(cached.count).toBe(newest);
        else cache.begin(rangeRequest(first, end), "").store(rangeResponse(newest));
      }
    }),
  );
});
