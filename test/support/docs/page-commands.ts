import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";

/** Returns the shell blocks of one section of a page, in their order. */
export function pageCommands(page: string, heading: string): readonly string[] {
  const sections = readFileSync(join(repositoryRoot, page), "utf8").split(/^## /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no section "${heading}"`);
  return Array.from(section.matchAll(/^```sh\n([^]*?)^```/gm), ([, commands]) => commands);
}
