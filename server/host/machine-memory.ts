import { totalmem } from "node:os";

/** The memory that this process may use: the machine's, or less if its container has a limit. */
export function machineMemoryBytes(): number {
  // Without a limit it is 0, or more than there is.
  return Math.min(totalmem(), process.constrainedMemory() || Infinity);
}

/** Whether a container limit applies. Without one, the process shares the machine's memory with other programs. */
export function hasMemoryLimit(): boolean {
  return machineMemoryBytes() < totalmem();
}
