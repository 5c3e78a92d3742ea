import { readFileSync } from "node:fs";

/** Where the system does not say it. */
const DEFAULT_LIMIT = 1024;
/** Where there is no limit. */
const UNLIMITED_FALLBACK = 1_048_576;

/** How many files and connections this process may have open at a time. Node has raised that as far as it may. */
export function openFilesMax(): number {
  try {
    const text = /^Max open files +(\d+|unlimited)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
    return text === "unlimited" ? UNLIMITED_FALLBACK : Number(text ?? DEFAULT_LIMIT);
  } catch {
    return DEFAULT_LIMIT;
  }
}
