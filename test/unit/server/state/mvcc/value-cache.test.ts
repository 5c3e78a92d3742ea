import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ValueCache } from "#/server/state/mvcc/value-cache.ts";

test("the cache stays within its limit, evicts unused records and keeps used ones", () => {
  const cache = new ValueCache(100_000);
  cache.set(1, 0, new Uint8Array(100));
  for (let main = 2; main < 3000; main++) {
    cache.set(main, main % 3, new Uint8Array(100));
    expect(cache.get(1, 0)).toBeDefined();
    expect(cache.bytes).toBeLessThanOrEqual(100_000);
  }
  expect(cache.get(2, 2)).toBeUndefined();
  expect(cache.get(2999, 2999 % 3)).toHaveLength(100);
});

test("a record that is too large for the cache is not stored", () => {
  const cache = new ValueCache(1000);
  cache.set(1, 0, new Uint8Array(600));
  expect(cache.get(1, 0)).toBeUndefined();
});

test("each change of a large transaction is found under its own revision", () => {
  const cache = new ValueCache(1_000_000);
  const changes = [
    [5, 0],
    [5, 1023],
    [5, 1024],
    [5, 3000],
    [6, 0],
    [6, 1024],
  ] as const;
  for (const [index, [main, sub]] of changes.entries()) cache.set(main, sub, Uint8Array.of(index));
  expect(changes.map(([main, sub]) => cache.get(main, sub)?.[0])).toEqual([0, 1, 2, 3, 4, 5]);
  expect([cache.get(5, 1025), cache.get(7, 1024)]).toEqual([undefined, undefined]);
});

test("records are found regardless of their insertion order and their offset in a buffer", async () => {
  const revision = fc.tuple(fc.nat(60), fc.nat(3));
  await fc.assert(
    fc.property(fc.array(revision, { maxLength: 300, size: "max" }), fc.boolean(), (generated, isInOrder) => {
      const revisions = isInOrder ? generated.toSorted((a, b) => a[0] - b[0] || a[1] - b[1]) : generated;
      const cache = new ValueCache(1_000_000);
      for (const [main, sub] of revisions) cache.set(main, sub, Uint8Array.of(9, main, sub, 9).subarray(1, 3));
      const stored = new Set(revisions.map(String));
      const lookups = Array.from({ length: 62 * 4 }, (_, index) => [index >> 2, index & 3] as const);
      expect(lookups.map(([main, sub]) => cache.get(main, sub)?.join())).toEqual(
        lookups.map(String).map((name) => (stored.has(name) ? name : undefined)),
      );
    }),
  );
});

test("the cache stays small without reads, and grows when it is read", () => {
  const cache = new ValueCache(100_000);
  let main = 0;
  const peakBytes = (hasReads: boolean): number => {
    let peak = 0;
    for (let i = 0; i < 2000; i++) {
      cache.set(++main, 0, new Uint8Array(100));
      if (hasReads && i % 50 === 0) cache.get(1, 0);
      if (i >= 1000) peak = Math.max(peak, cache.bytes);
    }
    return peak;
  };
  expect(peakBytes(false)).toBeLessThanOrEqual(25_000);
  expect(peakBytes(true)).toBeGreaterThan(95_000);
  expect(peakBytes(false)).toBeLessThanOrEqual(25_000);
});

const MIB = 1024 * 1024;
const KIB_RECORD = new Uint8Array(1024);

test("a large cache grows only through read misses", () => {
  const cache = new ValueCache(512 * MIB);
  for (let main = 1; main <= 50_000; main++) {
    cache.set(main, 0, KIB_RECORD);
    cache.get(main, 0);
  }
  expect(cache.bytes).toBeLessThanOrEqual(16 * MIB);
  const readAll = () => {
    let misses = 0;
    for (let main = 1; main <= 50_000; main++) {
      if (cache.get(main, 0)) continue;
      misses++;
      cache.setFetched(main, 0, KIB_RECORD);
    }
    return misses;
  };
  expect(readAll()).toBeGreaterThan(30_000);
  readAll();
  expect(readAll()).toBe(0);
  for (let main = 50_001; main <= 600_000; main++) cache.set(main, 0, KIB_RECORD);
  expect(cache.bytes).toBeLessThanOrEqual(16 * MIB);
});

test("updates that fetch the records that they replace do not grow the cache", () => {
  const cache = new ValueCache(512 * MIB);
  for (let main = 1; main <= 50_000; main++) {
    if (!cache.get(main, 0)) cache.setFetched(main, 0, KIB_RECORD);
    cache.set(100_000 + main, 0, KIB_RECORD);
  }
  expect(cache.bytes).toBeLessThanOrEqual(17 * MIB);
});

test("misses never grow the cache beyond its limit", () => {
  const cache = new ValueCache(24 * MIB);
  let peak = 0;
  for (let main = 1; main <= 60_000; main++) {
    if (!cache.get(main, 0)) cache.setFetched(main, 0, KIB_RECORD);
    peak = Math.max(peak, cache.bytes);
  }
  expect(peak).toBeGreaterThan(23 * MIB);
  expect(peak).toBeLessThanOrEqual(24 * MIB);
});

test("distinguishes revisions that differ only above 32 bits", () => {
  const cache = new ValueCache(64 * MIB);
  const mains = [7, 2 ** 32 + 7, 2 ** 40 + 7, Number.MAX_SAFE_INTEGER];
  for (const [index, main] of mains.entries()) cache.set(main, 0, Uint8Array.of(index));
  expect([...mains, 2 ** 33 + 7].map((main) => cache.get(main, 0)?.[0])).toEqual([0, 1, 2, 3, undefined]);
});

test("works with a limit far beyond the available memory", () => {
  const cache = new ValueCache(2 ** 63);
  cache.set(1, 0, Uint8Array.of(7));
  expect(cache.get(1, 0)).toEqual(Uint8Array.of(7));
});

const largeRecord = (main) => new Uint8Array(2 ** 16).fill(main);

test("a cache that has grown keeps its copies in slabs that the allocator returns to the kernel", () => {
  const cache = new ValueCache(2 ** 29);
  expect(cache.get(1, 0)).toBeUndefined();
  for (let main = 1; main <= 200; main++) cache.setFetched(main, 0, new Uint8Array(100_000).fill(main));
  expect([1, 200].map((main) => cache.get(main, 0).buffer.byteLength)).toEqual([100_000, 32 * 2 ** 20]);
  expect([199, 200].map((main) => new Set(cache.get(main, 0)))).toEqual([new Set([199]), new Set([200])]);
});

test("a cache that has grown keeps written records in a few large buffers, which the kernel gets back", () => {
  const cache = new ValueCache(2 ** 30);
  expect(cache.get(1, 0)).toBeUndefined();
  for (let main = 1; main <= 400; main++) cache.setFetched(main, 0, largeRecord(main));
  const written = [401, 402, 403];
  for (const main of written) cache.set(main, 0, largeRecord(main));
  expect(written.map((main) => cache.get(main, 0).at(-1))).toEqual(written.map((main) => main % 256));
  expect(new Set(written.map((main) => cache.get(main, 0).buffer)).size).toBe(1);
});
