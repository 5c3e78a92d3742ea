import * as fc from "fast-check";
import { expect, test } from "vitest";
import { hexId, parseHexId } from "#/operator/types/hex-id.ts";

test("an ID is formatted in lowercase hex, as etcdctl prints it", () => {
  expect(hexId(0x8e9e05c52164694dn)).toBe("8e9e05c52164694d");
  expect(hexId(0xcdf818194e3a8c32n)).toBe("cdf818194e3a8c32");
  expect(hexId(0x0an)).toBe("a");
});

test("every 64-bit ID round-trips through its string form", async () => {
  await fc.assert(
    fc.property(fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), (id) => {
      expect(parseHexId(hexId(id))).toBe(id);
    }),
  );
});

test("a signed number is formatted as the equivalent unsigned ID", () => {
  expect(hexId(-1n)).toBe("ffffffffffffffff");
});

test.each(["", "0x1", "8E9E", "g", "12345678901234567", " 1"])("%j is not an ID", (text) => {
  expect(parseHexId(text)).toBeUndefined();
});
