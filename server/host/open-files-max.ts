import { readFileSync } from "node:fs";

/** Used if the system does not report the limit. */
const DEFAULT_LIMIT = 1024;
/** Used if there is no limit. */
const UNLIMITED_FALLBACK = 1_048_576;

/**
 * Returns how many files and connections this process may have open at a time. Node has already raised the limit as far
 * as it is allowed to.
 */
export function openFilesMax(): number {
  try {
    const text = /^Max open files +(\d+|unlimited)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
    return text === "unlimited" ? UNLIMITED_FALLBACK : Number(text ?? DEFAULT_LIMIT);
  } catch {
    return DEFAULT_LIMIT;
  }
}
