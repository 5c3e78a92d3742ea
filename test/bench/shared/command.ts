import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

/** Waits for a bench command, prints its error if it fails, and returns the exit status. */
export async function exitStatus(command: Promise<void>): Promise<number> {
  try {
    await command;
    return 0;
  } catch (error) {
    console.error(errorMessages(error).join("\n"));
    return 1;
  }
}

/** Returns the messages of an error and its causes, outermost first. */
export function errorMessages(error: unknown): readonly string[] {
  if (error instanceof SuppressedError) return [...errorMessages(error.suppressed), ...errorMessages(error.error)];
  if (!(error instanceof Error)) return [String(error)];
  return [error.message, ...(error.cause === undefined ? [] : errorMessages(error.cause))];
}

/** Parses the value of a flag, and throws unless it is a positive integer. */
export function positiveInteger(flag: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new Error(`--${flag} must be a positive integer`);
  return value;
}

/**
 * Returns a file name suffix for a run with a memory limit, so that its results do not overwrite those of a run without
 * one.
 */
export function limitSuffix(memoryLimitMib: number | undefined): string {
  return memoryLimitMib === undefined ? "" : `-limit-${String(memoryLimitMib)}`;
}

/** Writes `path.md` and `path.json`. */
export function writeResults(path: string, markdown: string, json: object): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.md`, markdown);
  writeFileSync(`${path}.json`, `${JSON.stringify(json, undefined, 2)}\n`);
}
