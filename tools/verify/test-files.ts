import { globSync } from "node:fs";
import { repositoryRoot } from "../repository-root.ts";

/** The Vitest project of the files that a plain `npm test` omits. */
export const LONGER_PROJECT = "longer";

/** The files of a plain `npm test`, apart from `LONG_SIMULATIONS`. */
export const UNIT_FILES = "test/{unit,simulation}/**/*.test.ts";

/** Simulations that search many states or run the whole operator. They need only Node, but take too long. */
export const LONG_SIMULATIONS: readonly string[] = [
  "test/simulation/server/member/cluster-simulation.test.ts",
  "test/simulation/server/member/planted-faults.test.ts",
  "test/simulation/server/member/standby.test.ts",
  "test/simulation/operator/damage-exploration.test.ts",
  "test/simulation/operator/node-exploration.test.ts",
  "test/simulation/operator/operator-exploration.test.ts",
  "test/simulation/operator/planted-bugs.test.ts",
  "test/simulation/operator/controllers/**/*.test.ts",
];

/** The files of `LONGER_PROJECT`. */
export const LONGER_FILES: readonly string[] = [
  "test/{integration,external,privileged,e2e,bench}/**/*.test.ts",
  ...LONG_SIMULATIONS,
];

/** Lists the files of a plain `npm test`. */
export function listUnitFiles(): readonly string[] {
  return globSync(UNIT_FILES, { cwd: repositoryRoot, exclude: LONG_SIMULATIONS }).toSorted();
}

/** Lists the other test files. */
export function listLongerFiles(): readonly string[] {
  return globSync(LONGER_FILES, { cwd: repositoryRoot }).toSorted();
}

/** Selects files as Vitest does: by a part of the path, in any letter case. */
export function matchesFilter(file: string, filter: string): boolean {
  return file.toLowerCase().includes(filter.toLowerCase());
}
