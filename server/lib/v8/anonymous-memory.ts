import { readFileSync } from "node:fs";

/**
 * Returns the resident memory that the kernel cannot reclaim. This excludes mapped files, such as LevelDB's tables.
 * gVisor reports only the total, which then stands in. Returns undefined if the system has no /proc.
 */
export function anonymousBytes(): number | undefined {
  try {
    return parseAnonymousBytes(readFileSync("/proc/self/status", "latin1"));
  } catch (error) {
    // A process that has run out of file descriptors tries again at the next poll.
    return (error as NodeJS.ErrnoException).code === "ENOENT" ? undefined : 0;
  }
}

export function parseAnonymousBytes(status: string): number {
  return Number((/^RssAnon:\s*(\d+)/m.exec(status) ?? /^VmRSS:\s*(\d+)/m.exec(status))?.[1] ?? 0) * 1024;
}
