import { withNodeOptions } from "./node-options.ts";

/** Returns the limit of a small member. Each I/O thread takes 25 MiB from the memory that the budgets divide. */
export function smallMemoryMib(ioThreads: number): number {
  return 256 + 25 * ioThreads;
}

/** That limit with the I/O threads that this run gives to members. */
export const SMALL_MEMORY_MIB = smallMemoryMib(Number(process.env["KVORUM_IO_THREADS"] ?? 0));

/**
 * Returns a command prefix that makes a Node program detect a container's memory limit. The kernel does not enforce that
 * limit, so it needs no privileges.
 */
export function reportedMemoryLimit(mebibytes: number, reservedMebibytes = mebibytes): readonly string[] {
  const url = new URL(`report-memory-limit.mjs?limit=${mebibytes}&soft=${reservedMebibytes}`, import.meta.url);
  return withNodeOptions(`--import=${url.href}`);
}
