import { expect, test } from "vitest";
import { borrowBuffer, giveBack, isLent } from "../../../server/base/lent-buffer.ts";

test("a buffer that is given back is lent again, once, for about the same length", () => {
  const first = borrowBuffer(1_000_000);
  expect(borrowBuffer(1_000_000).buffer).not.toBe(first.buffer);
  giveBack(first);
  giveBack(first);
  expect(isLent(first)).toBe(false);
  const second = borrowBuffer(1_000_001);
  expect([second.length, second.buffer === first.buffer]).toEqual([1_000_001, true]);
  // Whoever had it before has no say in it any more.
  giveBack(first);
  expect(borrowBuffer(1_000_000).buffer === first.buffer).toBe(false);
});

test("a view on it and an array of somebody else are not taken back", () => {
  const [bytes, other] = [borrowBuffer(200_000), new Uint8Array(212_992)];
  giveBack(bytes.subarray(0));
  giveBack(other);
  expect([bytes.buffer, other.buffer].includes(borrowBuffer(200_000).buffer)).toBe(false);
});

test.each([65_536, 65_537, 131_071, 3_000_001, 16 << 20])("%d bytes take at most an eighth more", (length) => {
  expect(borrowBuffer(length).buffer.byteLength).toBeLessThanOrEqual(length * 1.125);
});
