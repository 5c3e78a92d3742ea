import { totalmem } from "node:os";

/** The memory that this process may use: the machine's, or less if its container has a limit. */
export function machineMemoryBytes(): number {
  // Without a limit, `constrainedMemory` returns 0 or a value larger than the machine's memory.
  return Math.min(totalmem(), process.constrainedMemory() || Infinity);
}

/** Whether a container limit applies. Without one, the process shares the machine's memory with other programs. */
export function hasMemoryLimit(): boolean {
  return machineMemoryBytes() < totalmem();
}
