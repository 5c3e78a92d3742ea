import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parseSearchResult, type SearchResult } from "./search-result.ts";

/** A search that exceeds one of these limits is incomplete. */
const MAX_MEMORY_MIB = 3072;
const MAX_DEPTH = 1_000_000;
const HASH_TABLE_BITS = 24;

/** Throws unless spin is installed, together with the C compiler that builds its verifiers. */
export function requireSpin(): void {
  const isMissing = spawnSync("spin", ["-V"]).status !== 0 || spawnSync("gcc", ["--version"]).status !== 0;
  if (isMissing) throw new Error("spin or gcc is missing; type: sudo apt-get install --yes spin gcc libc6-dev");
}

export interface Search {
  /** The path of the Promela file. */
  readonly model: string;
  /** The macros to define, as NAME or NAME=VALUE. */
  readonly defines: readonly string[];
  /** Optimizing the verifier takes longer than a search that stops early. */
  readonly isOptimized: boolean;
}

/** Visits every state of a model, up to the first violation. A counterexample remains in `folder`. */
export function search({ model, defines, isOptimized }: Search, folder: string): SearchResult {
  const run = (program: string, ...args: readonly string[]) =>
    execFileSync(program, args, { cwd: folder, encoding: "utf8" });
  copyFileSync(model, join(folder, basename(model)));
  run("spin", ...defines.map((define) => `-D${define}`), "-a", basename(model));
  // All variables are global, so partial order reduction would save nothing.
  const switches = ["-DSAFETY", "-DNOREDUCE", `-DMEMLIM=${MAX_MEMORY_MIB}`];
  run("gcc", isOptimized ? "-O2" : "-O0", "-w", ...switches, "-o", "pan", "pan.c");
  return parseSearchResult(run("./pan", "-n", `-m${MAX_DEPTH}`, `-w${HASH_TABLE_BITS}`));
}
