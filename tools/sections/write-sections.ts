import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import * as prettier from "prettier";
import { repositoryRoot } from "../repository-root.ts";
import { alertsTable } from "./alerts-table.ts";
import { commandsTable } from "./commands-table.ts";
import { COMPARISON_TABLES } from "./comparison-tables.ts";
import { FAULT_TABLES } from "./fault-tables.ts";
import { figureTable } from "./figure-table.ts";
import { HEADLINE_TABLES } from "./headline-tables.ts";
import { readmeSection } from "./readme-section.ts";

const SECTION = /^(<!-- generated: ([\w-]+) -->\n)[^]*?^(<!-- end -->)$/gm;

/** The Markdown of each section, by its name. */
const SECTIONS: Readonly<Record<string, () => string>> = {
  alerts: alertsTable,
  commands: commandsTable,
  reasons: () => readmeSection("Why choose it"),
  limits: () => readmeSection("Limits"),
  ...Object.fromEntries(
    Object.entries({ ...HEADLINE_TABLES, ...COMPARISON_TABLES, ...FAULT_TABLES }).map(([name, spec]) => [
      name,
      () => figureTable(spec),
    ]),
  ),
};

/** Fills each part of a page from `<!-- generated: NAME -->` to `<!-- end -->`, and writes those pages under the target. */
export async function writeSections(target: string): Promise<void> {
  const unused = new Set(Object.keys(SECTIONS));
  for (const path of globSync(["README.md", "docs/**/*.md"], { cwd: repositoryRoot })) {
    const page = readFileSync(join(repositoryRoot, path), "utf8");
    if (!page.includes("<!-- generated: ")) continue;
    const filled = page.replaceAll(SECTION, (_, start: string, name: string, end: string) => {
      const section = SECTIONS[name];
      if (section === undefined) throw new Error(`${path} has the section "${name}", which tools/sections lacks`);
      unused.delete(name);
      return `${start}\n${section()}\n\n${end}`;
    });
    mkdirSync(dirname(join(target, path)), { recursive: true });
    writeFileSync(join(target, path), await prettier.format(filled, { parser: "markdown" }));
  }
  if (unused.size > 0) throw new Error(`no page has the sections ${[...unused].join(", ")}: add or delete them`);
}
