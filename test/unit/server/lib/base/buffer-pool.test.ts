import { expect, test } from "vitest";
import {
  borrowBuffer,
  releaseBuffer,
  isBorrowedBuffer,
  MAX_POOLED_BYTES,
  narrowBorrowedBuffer,
} from "#/server/lib/base/buffer-pool.ts";

test("a released buffer is reused once for a request of about the same length", () => {
  const first = borrowBuffer(1_000_000);
  expect(borrowBuffer(1_000_000).buffer).not.toBe(first.buffer);
  releaseBuffer(first);
  releaseBuffer(first);
  expect(isBorrowedBuffer(first)).toBe(false);
  const second = borrowBuffer(1_000_001);
  expect([second.length, second.buffer === first.buffer]).toEqual([1_000_001, true]);
  // A release by the previous borrower has no effect.
  releaseBuffer(first);
  expect(borrowBuffer(1_000_000).buffer === first.buffer).toBe(false);
});

test("ignores the release of a view or of an array that is not from the pool", () => {
  const [bytes, other] = [borrowBuffer(200_000), new Uint8Array(212_992)];
  releaseBuffer(bytes.subarray(0));
  releaseBuffer(other);
  expect([bytes.buffer, other.buffer].includes(borrowBuffer(200_000).buffer)).toBe(false);
});

test.each([65_536, 65_537, 131_071, 3_000_001, 16 << 20])(
  "the buffer for a request of %d bytes is at most an eighth larger than requested",
  (length) => {
    expect(borrowBuffer(length).buffer.byteLength).toBeLessThanOrEqual(length * 1.125);
  },
);

test("a buffer that is too large for the pool is freed when it is released", () => {
  const bytes = borrowBuffer(MAX_POOLED_BYTES + 1);
  expect(bytes.buffer.byteLength).toBe(MAX_POOLED_BYTES + 1);
  releaseBuffer(bytes);
  expect(bytes.buffer.byteLength).toBe(0);
});

test("after a buffer is narrowed to a part, only the view of that part can release it", () => {
  const bytes = borrowBuffer(MAX_POOLED_BYTES + 100);
  const part = narrowBorrowedBuffer(bytes, 50, MAX_POOLED_BYTES + 60);
  releaseBuffer(bytes);
  expect([isBorrowedBuffer(part), part.length]).toEqual([true, MAX_POOLED_BYTES + 10]);
  releaseBuffer(part);
  expect(bytes.buffer.byteLength).toBe(0);
});
