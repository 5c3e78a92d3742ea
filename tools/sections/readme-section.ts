import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { repositoryRoot } from "../repository-root.ts";

/** Returns the text under one of the README's headings, with links that work from a page in `docs`. */
export function readmeSection(heading: string): string {
  const sections = readFileSync(join(repositoryRoot, "README.md"), "utf8").split(/^## /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`README.md has no heading "${heading}"`);
  return section
    .slice(heading.length)
    .trim()
    .replaceAll(/(?<=\]\()(?![a-z]+:)[^)#]+/g, (path) => posix.relative("docs", path));
}
