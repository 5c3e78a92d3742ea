import { totalmem } from "node:os";

/** Returns the memory that this process may use: the machine's total, or its container's limit if that is lower. */
export function machineMemoryBytes(): number {
  // Without a limit, `constrainedMemory` returns 0 or a value larger than the machine's memory.
  return Math.min(totalmem(), process.constrainedMemory() || Infinity);
}

/**
 * Checks whether a container memory limit applies. Without one, the process shares the machine's memory with other
 * programs.
 */
export function hasMemoryLimit(): boolean {
  return machineMemoryBytes() < totalmem();
}
