import { ExplainedError } from "../base/explained-error.ts";
import { machineMemoryBytes } from "../host/machine-memory.ts";
import { IO_THREAD_BYTES } from "../memory/limits.ts";

const MIB = 1024 * 1024;

/** Returns the memory from which a member derives its budgets. Throws if its I/O threads would take more than half. */
export function budgetedMemoryBytes(ioThreads: number, memoryBytes = machineMemoryBytes()): number {
  const threadBytes = ioThreads * IO_THREAD_BYTES;
  if (threadBytes <= memoryBytes / 2) return memoryBytes - threadBytes;
  throw new ExplainedError(
    `--io-threads=${String(ioThreads)} needs ${String((2 * threadBytes) / MIB)} MiB of memory, and the member has ` +
      `${String(Math.floor(memoryBytes / MIB))} MiB: use fewer threads, or raise the memory limit`,
  );
}
