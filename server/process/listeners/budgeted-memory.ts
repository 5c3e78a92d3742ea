import { ExplainedError } from "../../lib/base/explained-error.ts";
import { machineMemoryBytes } from "../../lib/system/machine-memory.ts";
import { memoryBesideThreads, MIN_BYTES_PER_IO_THREAD } from "../../lib/memory/limits.ts";

const MIB = 1024 * 1024;

/** Returns the memory from which a member derives its budgets. Throws if its I/O threads would take more than half. */
export function budgetedMemoryBytes(ioThreads: number, memoryBytes = machineMemoryBytes()): number {
  const neededBytes = ioThreads * MIN_BYTES_PER_IO_THREAD;
  if (neededBytes <= memoryBytes) return memoryBesideThreads(memoryBytes, ioThreads);
  throw new ExplainedError(
    `--io-threads=${String(ioThreads)} needs ${String(neededBytes / MIB)} MiB of memory, and the member has ` +
      `${String(Math.floor(memoryBytes / MIB))} MiB: use fewer threads, or raise the memory limit`,
  );
}
