import { expect, test } from "vitest";
import { FIXED_PAST_BYTES, PastVersions } from "../../../server/mvcc/past-versions.ts";

test.each([
  [0, 2 ** 32 - 1, 4],
  [1, 2 ** 32, 8],
])("packing the key in slot %i keeps its revision %i, in numbers of %i bytes", (slot, main, numberBytes) => {
  const source = new PastVersions();
  source.push(0, 2 ** 32 - 1, 0, 2, 1, 50);
  source.push(1, 2 ** 32, 0, 2, 1, 50);
  const packed = PastVersions.packed([source], Uint8Array.of(slot));
  expect(packed.get(0, 0)).toMatchObject({ main, createRevision: 2, version: 1, rowBytes: 50 });
  expect(packed.bytes).toBe(FIXED_PAST_BYTES + 5 * numberBytes);
});
