import { dirname, relative } from "node:path";
import type { Edit } from "../source-copy.ts";
import type { Site } from "./find-sites.ts";

const PROBE = "test/simulation/mutants/generated/probe.ts";
const SETUP_FILE = "test/support/harness/seed-properties.ts";

const insert = (file: string, at: number, replace: string): Edit => ({ file, start: at, end: at, replace });
const imports = (file: string, names: string): string =>
  `import { ${names} } from "${relative(dirname(file), PROBE)}";`;

/** Returns the edits after which each site reports its index to `probe.ts` when it runs. They add no line. */
export function probeEdits(sites: readonly Site[]): readonly Edit[] {
  const openings = sites.map(({ file, form, start }, index) =>
    form === "block"
      ? insert(file, start + 1, `$hit(${index});`)
      : insert(file, start, form === "statement" ? `{$hit(${index});` : `($hit(${index}),`),
  );
  const closings = sites.flatMap(({ file, form, end }) =>
    form === "block" ? [] : [insert(file, end, form === "statement" ? "}" : ")")],
  );
  const setUp = `import { expect } from "vitest"; ${imports(SETUP_FILE, "beginFile")} beginFile(expect.getState().testPath);`;
  return [
    insert(SETUP_FILE, 0, setUp),
    // Vitest turns each use of an import into a slow lookup.
    ...Array.from(new Set(sites.map(({ file }) => file)), (file) =>
      insert(file, 0, `${imports(file, "hit as $import")} const $hit = $import;`),
    ),
    ...closings.toReversed(),
    ...openings,
  ];
}
