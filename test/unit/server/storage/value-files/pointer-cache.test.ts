import * as fc from "fast-check";
import { expect, test } from "vitest";
import { bucketKey } from "#/server/storage/backend/buckets.ts";
import { encodeRevision } from "#/server/storage/backend/revision.ts";
import { encodePointer } from "#/server/storage/backend/value-pointer.ts";
import { PointerCache } from "#/server/storage/value-files/pointer-cache.ts";
import { record, recordKey, revisionsUpTo } from "./store-machine.ts";

const pointerOf = (n) => ({ file: n + 1, offset: 2 ** 31 + n, length: 300 + n, crc: 2 ** 32 - 1 - n });
const putOf = (key, n) => ({ key, value: encodePointer(pointerOf(n)) });

/** Four keys that fit one set and differ in one part each, and three that resemble the first but are never cached. */
const CACHED_KEYS = [recordKey(1), recordKey(2), recordKey(1 + 2 ** 32), bucketKey("key", encodeRevision(1, 1, false))];
const OTHER_KEYS = [
  bucketKey("key", encodeRevision(1, 0, true)),
  bucketKey("lease", encodeRevision(1, 0, false)),
  recordKey(1).with(13, 1),
];

test("the cache returns the last pointer of exactly that row, or nothing", async () => {
  const keys = [...CACHED_KEYS, ...OTHER_KEYS];
  const change = fc.tuple(fc.nat(keys.length - 1), fc.constantFrom("write", "find", "inline", "delete"));
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 30, size: "max" }), (changes) => {
      const [cache, model] = [new PointerCache(4), keys.map(() => undefined)];
      for (const [n, [position, kind]] of changes.entries()) {
        const key = keys[position];
        if (kind === "find") cache.addFound(key, pointerOf(n), cache.version);
        else
          cache.onWritten([
            kind === "write" ? putOf(key, n) : { key, value: kind === "inline" ? record(n, 17) : undefined },
          ]);
        model[position] = position < CACHED_KEYS.length && ["write", "find"].includes(kind) ? pointerOf(n) : undefined;
      }
      expect(keys.map((key) => cache.get(key))).toEqual(model);
    }),
  );
});

test.each([16, 17, 40])("of %i consecutive revisions, a cache for 16 holds the last one and 15 more", (count) => {
  const cache = new PointerCache(16);
  cache.onWritten(revisionsUpTo(count).map((revision) => putOf(recordKey(revision), revision)));
  const cached = revisionsUpTo(count).filter((revision) => cache.get(recordKey(revision)));
  expect([cached.length, cached.at(-1)]).toEqual([16, count]);
  expect(cached.map((revision) => cache.get(recordKey(revision)))).toEqual(cached.map(pointerOf));
});
