import { listLongerFiles, listUnitFiles, matchesFilter } from "#/tools/verify/test-files.ts";
import { LISTS } from "#/tools/verify/lists.ts";

/** It reads the sources as text, so any edit may fail it. */
const LIST_TEST = "test/unit/tools/mutants.test.ts";

/** A test file, or a suite with its command. */
export interface CiTest {
  readonly name: string;
  readonly command?: readonly string[];
}

/**
 * Returns the tests of `.ci/run` that can run from the sources. The scenarios need an image, so a mutant that only they
 * would catch counts as a survivor.
 */
export function ciTests(): readonly CiTest[] {
  const filters = LISTS.ci.flatMap((step) => (step.name === "check" ? [] : (step.filters ?? [])));
  const longerFiles = listLongerFiles().filter((file) => filters.some((filter) => matchesFilter(file, filter)));
  const suites = LISTS.ci.filter(({ program }) => program[1].startsWith("test/integration/"));
  return [
    ...[...listUnitFiles(), ...longerFiles].filter((name) => name !== LIST_TEST).map((name) => ({ name })),
    ...suites.map(({ program: [, name], args }) => ({ name, command: [name, ...args, "--server=source-3.7"] })),
  ];
}
