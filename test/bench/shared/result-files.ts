import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

/** The folder of the published reports. */
export const RESULT_FOLDER = join(import.meta.dirname, "../results");
/** The value of --out that writes nothing. */
export const NO_FOLDER = "none";

/**
 * Returns a file name suffix for a run with a memory limit, so that its results do not overwrite those of a run without
 * one.
 */
export function limitSuffix(memoryLimitMib: number | undefined): string {
  return memoryLimitMib === undefined ? "" : `-limit-${String(memoryLimitMib)}`;
}

/** Writes `name.md`, and `name.json` unless it would be published without a use. Returns a line for the log. */
export function writeResults(folder: string, name: string, markdown: string, json: object): string {
  if (folder === NO_FOLDER) return "wrote no files";
  const path = join(folder, name);
  writeFileSync(`${path}.md`, markdown);
  if (resolve(folder) === RESULT_FOLDER) return `wrote ${path}.md`;
  writeFileSync(`${path}.json`, `${JSON.stringify(json, undefined, 2)}\n`);
  return `wrote ${path}.md and .json`;
}
