import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { accelerateCrc32c, crc32c } from "#/server/lib/base/crc32c.ts";
import { useNativeCrc32c } from "#/server/storage/checksums/native-crc32c.ts";

test("native code gives the same checksums as JavaScript, for any part of an array and any previous value", async () => {
  onTestFinished(() => accelerateCrc32c(undefined));
  const cases = await fc.sample(
    fc.tuple(
      fc.uint8Array({ minLength: 200, maxLength: 3000, size: "max" }),
      fc.nat(2 ** 32 - 1),
      fc.nat(99),
      fc.nat(99),
    ),
    { numRuns: 200 },
  );
  const checksums = () =>
    cases.flatMap(([bytes, previous, from, cut]) => [
      crc32c(bytes, previous, from, bytes.length - cut),
      crc32c(bytes.subarray(from), previous),
    ]);
  const expected = checksums();
  expect(useNativeCrc32c()).toBe(true);
  expect(checksums()).toEqual(expected);
});
