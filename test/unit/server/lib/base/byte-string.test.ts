import * as fc from "fast-check";
import { expect, test } from "vitest";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { compareBytes } from "#/server/lib/base/bytes.ts";

const array = fc.uint8Array({ maxLength: 40 });

test("short and long byte arrays round-trip through a byte string", async () => {
  await fc.assert(
    fc.property(array, (bytes) => {
      expect(bytesOf(byteString(bytes))).toEqual(bytes);
    }),
  );
  const long = Uint8Array.from({ length: 300_001 }, (_, i) => i % 251);
  expect(bytesOf(byteString(long))).toEqual(long);
});

test("byte strings sort in byte order", async () => {
  await fc.assert(
    fc.property(array, array, (a, b) => {
      expect(byteString(a) < byteString(b)).toBe(compareBytes(a, b) < 0);
    }),
  );
});
