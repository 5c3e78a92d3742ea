import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";

const FOLDER = join(repositoryRoot, "docs/runbooks");

/** The text of each runbook, by file name. */
export const RUNBOOK_PAGES: ReadonlyMap<string, string> = new Map(
  readdirSync(FOLDER).map((file) => [file, readFileSync(join(FOLDER, file), "utf8")]),
);

/**
 * The shell commands of each runbook section that has any, by the section's link, such as `no-space.md#free-space`.
 * Those directly under a reason's heading only show the problem. Each remedy has a heading of its own.
 */
export const RUNBOOK_COMMANDS: ReadonlyMap<string, string> = new Map(
  [...RUNBOOK_PAGES].flatMap(([file, text]) =>
    text.split(/^###? /m).flatMap((section) => {
      const anchor = section.slice(0, section.indexOf("\n")).toLowerCase().replaceAll(" ", "-");
      const blocks = [...section.matchAll(/^```sh\n([^]*?)^```/gm)].map(([, commands]) => commands);
      return blocks.length === 0 ? [] : [[`${file}#${anchor}`, blocks.join("")] as const];
    }),
  ),
);
