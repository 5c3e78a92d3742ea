import * as fc from "fast-check";
import { expect, test } from "vitest";
import { IndexPageWriter, readIndexPage } from "#/server/state/mvcc/index-page.ts";

const PAGE_BYTES = 256 * 1024;
const number = fc.maxSafeNat();
const version = fc.record({
  main: number,
  sub: fc.nat(2 ** 30),
  isTombstone: fc.boolean(),
  createRevision: number,
  version: number,
  rowBytes: fc.nat(),
});
const savedKey = fc.record({
  key: fc.uint8Array().map((bytes) => String.fromCharCode(...bytes)),
  lease: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  versions: fc.array(version, { maxLength: 3 }),
});

test("saved keys are read back exactly, also after the writer has begun the next page", async () => {
  const writer = new IndexPageWriter();
  await fc.assert(
    fc.property(fc.array(fc.array(savedKey, { maxLength: 3 }), { maxLength: 3 }), (groups) => {
      const pages = groups.map((keys) => {
        for (const key of keys) writer.add(key);
        expect(writer.isEmpty).toBe(keys.length === 0);
        return writer.take();
      });
      expect(pages.map((page) => [...readIndexPage(page)])).toEqual(groups);
    }),
  );
});

test.each([
  [PAGE_BYTES - 1, false],
  [PAGE_BYTES, true],
])("a page of %i bytes is full: %s, and still takes another key whole", (bytes, isFull) => {
  const writer = new IndexPageWriter();
  const keys = ["a".repeat(bytes - 5), "b".repeat(1000)].map((key) => ({ key, lease: 0n, versions: [] }));
  writer.add(keys[0]);
  expect(writer.isFull).toBe(isFull);
  writer.add(keys[1]);
  expect([...readIndexPage(writer.take())]).toEqual(keys);
});
