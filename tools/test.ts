import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { relative, resolve } from "node:path";
import { parseCLI, type CliOptions } from "vitest/node";
import { repositoryRoot } from "./repository-root.ts";
import { resolvePath } from "./verify/resolve-path.ts";
import { runDirectly } from "./verify/run-directly.ts";
import { LONGER_PROJECT } from "./verify/test-files.ts";

/** Each worker loads all modules, which takes several hundred MiB. */
const MAX_WORKERS = 8;
/** Vitest accepts a line after a file's name. */
const LINE_SUFFIX = /:\d+$/;

/**
 * `npm test -- [PATH…] [FLAGS]`: runs any test files or folders with Vitest's flags, or one suite or scenario with its
 * own. Without a path, it runs the tests that need only Node and little time, with a few seeds of each search.
 */
const args = process.argv.slice(2);
const [first = "-", ...rest] = args;
const firstSelection = first.startsWith("-") ? undefined : resolvePath(fromRoot(first));
if (firstSelection?.kind === "program") runDirectly([...firstSelection.command, ...rest], [firstSelection.step]);
else runFiles();

function runFiles(): void {
  const isHelp = args.some((argument) => argument === "--help" || argument === "-h");
  const { filter: filters, options } = parseCLI(["vitest", "run", ...(isHelp ? [] : args)], {
    allowUnknownOptions: true,
  });
  const steps = filters.flatMap((filter) => {
    const selection = resolvePath(fromRoot(filter).replace(LINE_SUFFIX, ""));
    if (selection.kind === "files") return selection.steps;
    console.error(selection.kind === "nothing" ? selection.reason : `${filter} is a program: run it by itself.`);
    return process.exit(1);
  });
  const project = steps.length === 0 ? [`--project=!${LONGER_PROJECT}`] : [];
  if (filters.length === 0) process.env["KVORUM_FEW_SEEDS"] ??= "1";
  const vitestArgs = args.map((argument) => (filters.includes(argument) ? fromRoot(argument) : argument));
  runDirectly(
    ["vitest", "run", ...project, ...(filters.length === 0 ? plainFlags(options) : []), ...vitestArgs],
    [...new Set(steps)],
  );
}

/** Many tests wait for a timer or a socket, so one more worker than cores keeps the cores busy. */
function plainFlags({ maxWorkers, silent }: CliOptions): readonly string[] {
  const workers = Math.min(availableParallelism() + 1, MAX_WORKERS);
  return [
    ...(maxWorkers === undefined ? [`--maxWorkers=${String(workers)}`] : []),
    ...(silent === undefined ? ["--silent=passed-only"] : []),
  ];
}

/** npm runs this program in the repository's root, and passes the user's folder in INIT_CWD. */
function fromRoot(argument: string): string {
  const path = resolve(process.env["INIT_CWD"] ?? repositoryRoot, argument.replace(LINE_SUFFIX, ""));
  if (!existsSync(path)) return argument;
  const suffix = LINE_SUFFIX.exec(argument)?.[0] ?? (path.endsWith(".ts") || path === repositoryRoot ? "" : "/");
  return relative(repositoryRoot, path) + suffix;
}
