import { expect, test } from "vitest";
import { budgetedMemoryBytes } from "#/server/process/listeners/budgeted-memory.ts";

const MIB = 1024 * 1024;

test.each([
  [0, 64, 64],
  [2, 512, 462],
  [2, 100, 50],
])("%i I/O threads in %i MiB leave %i MiB for the budgets", (threads, memory, left) => {
  expect(budgetedMemoryBytes(threads, memory * MIB)).toBe(left * MIB);
});

test("threads that would take more than half of the memory are refused with the remedy", () => {
  expect(() => budgetedMemoryBytes(2, 99 * MIB)).toThrow(
    "--io-threads=2 needs 100 MiB of memory, and the member has 99 MiB: use fewer threads, or raise the memory limit",
  );
});
