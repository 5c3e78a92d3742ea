import { readFileSync } from "node:fs";

/** Used if the system does not report the limit. */
const DEFAULT_LIMIT = 1024;
/** Used if there is no limit. */
const UNLIMITED_FALLBACK = 1_048_576;

/**
 * Returns the maximum number of files and connections that this process may have open. Node has already raised the soft
 * limit as far as the hard limit allows.
 */
export function openFilesMax(): number {
  try {
    const text = /^Max open files +(\d+|unlimited)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
    return text === "unlimited" ? UNLIMITED_FALLBACK : Number(text ?? DEFAULT_LIMIT);
  } catch {
    return DEFAULT_LIMIT;
  }
}
