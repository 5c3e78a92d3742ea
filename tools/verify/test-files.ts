import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";

/** The Vitest project of the files that a plain `npm test` omits. */
export const LONGER_PROJECT = "longer";

/** The files of a plain `npm test`. They include the simulations that are short with a few seeds. */
export const UNIT_FILES: readonly string[] = [
  "test/unit/**/*.test.ts",
  "test/simulation/server/{consensus/*,member/pieces}.test.ts",
  "test/simulation/operator/{ca-rotation/*,attention-exploration}.test.ts",
];

/** Lists the files of a plain `npm test`. */
export function listUnitFiles(): readonly string[] {
  return globSync(UNIT_FILES, { cwd: repositoryRoot }).toSorted();
}

/** Lists the other test files. */
export function listLongerFiles(): readonly string[] {
  return globSync("test/**/*.test.ts", { cwd: repositoryRoot, exclude: UNIT_FILES }).toSorted();
}

/** Lists the files in which a plain `npm test` tries only a few seeds. */
export function listSearches(): readonly string[] {
  return listUnitFiles().filter((file) =>
    /search(Size|Stride)\(/.test(readFileSync(join(repositoryRoot, file), "utf8")),
  );
}

/** Selects files as Vitest does: by a part of the path, in any letter case. */
export function matchesFilter(file: string, filter: string): boolean {
  return file.toLowerCase().includes(filter.toLowerCase());
}
