import { withNodeOptions } from "./node-options.ts";

/**
 * Returns a command prefix that makes a Node program detect a container's memory limit. The kernel does not enforce that
 * limit, so it needs no privileges.
 */
export function reportedMemoryLimit(mebibytes: number, reservedMebibytes = mebibytes): readonly string[] {
  const url = new URL(`report-memory-limit.mjs?limit=${mebibytes}&soft=${reservedMebibytes}`, import.meta.url);
  return withNodeOptions(`--import=${url.href}`);
}
