import * as fc from "fast-check";
import { expect, test } from "vitest";
import { compareBytes, concatBytes, equalBytes, isZero } from "#/server/lib/base/bytes.ts";

const shortBytes = fc.uint8Array({ maxLength: 4, max: 3 });

test("compareBytes and equalBytes agree with Buffer.compare", async () => {
  await fc.assert(
    fc.property(shortBytes, shortBytes, (a, b) => {
      expect(Math.sign(compareBytes(a, b))).toBe(Buffer.compare(a, b));
      expect(equalBytes(a, b)).toBe(Buffer.compare(a, b) === 0);
    }),
  );
});

test("concatBytes joins all parts in order", async () => {
  await fc.assert(
    fc.property(fc.array(shortBytes), (parts) => {
      expect(concatBytes(parts)).toEqual(new Uint8Array(Buffer.concat(parts)));
    }),
  );
});

test("isZero is true only if every byte in the range is zero", () => {
  expect(isZero(Uint8Array.of(1, 0, 0, 1), 1, 3)).toBe(true);
  expect(isZero(Uint8Array.of(1, 0, 0, 1), 1, 4)).toBe(false);
});
