import { totalmem } from "node:os";
import { cgroupMemoryLimit } from "./cgroup-limits.ts";

let memoryBytes: number | undefined;

/** Returns the memory that this process may use: the machine's total, or its container's limit if that is lower. */
export function machineMemoryBytes(): number {
  return (memoryBytes ??= Math.min(totalmem(), cgroupMemoryLimit()));
}

/**
 * Checks whether a container memory limit applies. Without one, the process shares the machine's memory with other
 * programs.
 */
export function hasMemoryLimit(): boolean {
  return machineMemoryBytes() < totalmem();
}
