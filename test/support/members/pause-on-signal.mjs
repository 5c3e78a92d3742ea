/**
 * A preload script for a server. On SIGUSR2, it blocks the main thread for two seconds, as a long garbage collection
 * would.
 */
import { existsSync, writeFileSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

/** With `?hold=PATH` in this module's URL, the pause creates that file and lasts until the test removes it. */
const holdFile = new URL(import.meta.url).searchParams.get("hold");

if (isMainThread) {
  process.on("SIGUSR2", () => {
    const endMs = performance.now() + 2000;
    if (holdFile) writeFileSync(holdFile, "");
    while (holdFile ? existsSync(holdFile) : performance.now() < endMs);
  });
}
