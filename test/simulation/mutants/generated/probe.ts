import { openSync, writeSync } from "node:fs";
import { join } from "node:path";

/** Every process and thread appends to this file at once, so a kill loses nothing. It lies in the sources' copy. */
const log = openSync(join(import.meta.dirname, "hits.log"), "a");
const isSeen = new Uint8Array(1 << 16);

/** Records that a site runs, by its number. */
export function hit(site: number): void {
  if (isSeen[site] === 1) return;
  isSeen[site] = 1;
  writeSync(log, `${site}\n`);
}

/** Attributes the following hits to a test file. */
export function beginFile(path: string): void {
  isSeen.fill(0);
  writeSync(log, `#${path}\n`);
}
