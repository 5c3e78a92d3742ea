import { readdirSync, readFileSync } from "node:fs";

/** Used if the system does not report the limit. */
const DEFAULT_LIMIT = 1024;
/** Used if there is no limit. */
const UNLIMITED_FALLBACK = 1_048_576;

/**
 * Returns the maximum number of files and connections that this process may have open. Node has already raised the soft
 * limit as far as the hard limit allows.
 */
export function openFilesMax(): number {
  const limit = softLimit("open files") ?? DEFAULT_LIMIT;
  return limit === Infinity ? UNLIMITED_FALLBACK : limit;
}

/** Returns how many more threads this user may have at most. The user's other processes take from that too. */
export function userFreeTasks(): number {
  const limit = process.getuid?.() === 0 ? undefined : softLimit("processes");
  return limit === undefined ? Infinity : limit - readdirSync("/proc/self/task").length;
}

/** Returns the limit on all private writable mappings, whether they use memory or not. */
export function dataBytesMax(): number {
  return softLimit("data size") ?? Infinity;
}

/** Returns the limit on all mappings. */
export function addressSpaceMax(): number {
  return softLimit("address space") ?? Infinity;
}

function softLimit(name: "open files" | "processes" | "data size" | "address space"): number | undefined {
  try {
    const text = new RegExp(`^Max ${name} +(\\S+)`, "m").exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
    return text === "unlimited" ? Infinity : Number(text) || undefined;
  } catch {
    return undefined;
  }
}
