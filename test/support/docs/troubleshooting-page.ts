import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { pageCommands } from "./page-commands.ts";

export const TROUBLESHOOTING_PAGE = "docs/troubleshooting.md";

/** The commands that save a member's log and metrics, with the operator and without it. */
export const [SAVE_FROM_POD, SAVE_FROM_URL] = pageCommands(TROUBLESHOOTING_PAGE, "Save the log and the metrics");

/** The command lines of each entry, by its heading. The heading is the text that a user sees. */
export const SYMPTOMS: ReadonlyMap<string, readonly string[]> = new Map(
  readFileSync(join(repositoryRoot, TROUBLESHOOTING_PAGE), "utf8")
    .split(/^### /m)
    .slice(1)
    .map((entry) => [entry.split("\n", 1)[0], /^```sh\n([^]*?)\n```/m.exec(entry)![1].split("\n")]),
);

export const needsOperator = (command: string): boolean => command.startsWith("kubectl ");

/** Returns the headings of the entries that have such a command, and are not among the provoked ones. */
export function unprovokedSymptoms(provoked: ReadonlySet<string>, isRun: (command: string) => boolean): string[] {
  return [...SYMPTOMS].flatMap(([heading, commands]) =>
    commands.some(isRun) && !provoked.has(heading) ? heading : [],
  );
}
