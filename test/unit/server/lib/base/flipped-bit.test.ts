import * as fc from "fast-check";
import { expect, test } from "vitest";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { correctFlippedBit } from "#/server/lib/base/flipped-bit.ts";

const anyBytes = fc.uint8Array({ minLength: 1, maxLength: 600 });

function flipped(bytes: Uint8Array, ...bits: readonly number[]): Uint8Array {
  const copy = bytes.slice();
  for (const bit of bits) copy[bit >> 3] ^= 1 << (bit & 7);
  return copy;
}

test("any one flipped bit is corrected", async () => {
  const property = fc.property(anyBytes, fc.nat(), (bytes, bit) => {
    const damaged = flipped(bytes, bit % (bytes.length * 8));
    expect(correctFlippedBit(damaged, crc32c(bytes))).toBe(true);
    expect(damaged).toEqual(bytes);
  });
  await fc.assert(property);
});

test("two flipped bits are never taken for one", async () => {
  const property = fc.property(anyBytes, fc.tuple(fc.nat(), fc.nat()), (bytes, numbers) => {
    const bits = numbers.map((number) => number % (bytes.length * 8));
    fc.pre(bits[0] !== bits[1]);
    expect(correctFlippedBit(flipped(bytes, ...bits), crc32c(bytes))).toBe(false);
  });
  await fc.assert(property);
});
