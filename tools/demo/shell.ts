import { spawn } from "node:child_process";
import { join } from "node:path";
import { shellQuote } from "../../server/cli/io/shell-quote.ts";
import { repositoryRoot } from "../repository-root.ts";
import { DemoError } from "./demo-error.ts";

/** The timeout for one command. It is longer than any step of the demo takes on a slow machine. */
const COMMAND_TIMEOUT_MS = 15 * 60_000;

/** A program that the demo runs, with its path and the name that the demo prints for it. */
export interface Program {
  readonly displayName: string;
  readonly path: string;
  readonly args?: readonly string[];
}

/**
 * This package's `kvorum` executable. `kvorum demo` sets KVORUM_COMMAND to the command name that the user would type.
 */
export const KVORUM: Program = {
  displayName: process.env["KVORUM_COMMAND"] ?? join(repositoryRoot, "dist/bin/kvorum"),
  path: join(repositoryRoot, "dist/bin/kvorum"),
};

const startMs = performance.now();

/** Returns the time since the demo started, as MM:SS. */
function formatElapsed(): string {
  const seconds = Math.floor((performance.now() - startMs) / 1000);
  return `${String(Math.floor(seconds / 60)).padStart(2, "0")}:${String(seconds % 60).padStart(2, "0")}`;
}

/** Prints the heading of a part of the demo. */
export function printHeading(text: string): void {
  console.log(`\n[${formatElapsed()}] ${text}`);
}

/** Options for `runCommand`. */
export interface CommandOptions {
  /** Text for the command's standard input. */
  readonly input?: string;
  /** Whether to hide the command and its output. */
  readonly isQuiet?: boolean;
  /** A file name to print as a redirection (`> FILE`). The output is then hidden, and the caller writes the file. */
  readonly outputFile?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Prints a command as a user would type it, runs it, and shows its output. Returns its standard output. */
export async function runCommand(
  program: Program,
  args: readonly string[],
  { input, isQuiet = false, outputFile, env = {} }: CommandOptions = {},
): Promise<string> {
  const line = [
    ...[program.displayName, ...args].map(shellQuote),
    ...(outputFile === undefined ? [] : [`> ${outputFile}`]),
  ].join(" ");
  if (!isQuiet) console.log(`$ ${line}${input === undefined ? "" : ` <<'EOF'\n${input.trimEnd()}\nEOF`}`);
  const child = spawn(program.path, [...(program.args ?? []), ...args], {
    // The commands use paths that are relative to the repository root.
    cwd: repositoryRoot,
    stdio: ["pipe", "pipe", "pipe"],
    env: { ...process.env, ...env },
    timeout: COMMAND_TIMEOUT_MS,
  });
  // Ignore write errors. If the program exits without reading its input, its exit code reports the failure.
  child.stdin.on("error", () => {}).end(input);
  let output = "";
  let errors = "";
  child.stdout.on("data", (data: Buffer) => {
    output += data.toString();
    if (!isQuiet && outputFile === undefined) process.stdout.write(data);
  });
  child.stderr.on("data", (data: Buffer) => {
    errors += data.toString();
    if (!isQuiet) process.stderr.write(data);
  });
  const code = await new Promise<number>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (status) => resolve(status ?? 1));
  });
  if (code !== 0)
    throw new DemoError(`"${line}" failed with exit code ${String(code)}: ${errors.trim() || output.trim()}`);
  return output;
}
