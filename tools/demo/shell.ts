import { spawn } from "node:child_process";
import { join } from "node:path";
import { shellQuote } from "../../server/cli/io/shell-quote.ts";
import { repositoryRoot } from "../repository-root.ts";
import { DemoError } from "./demo-error.ts";
import { narrator } from "./narrator.ts";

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

/** Options for `runCommand`. */
export interface CommandOptions {
  /** Text for the command's standard input. */
  readonly input?: string;
  /**
   * What the demo prints of the command. `--verbose` raises every choice except "never" to "all".
   *
   * - "all", the default: the command and its output.
   * - A pattern: the command, and the lines of its standard output that match.
   * - "command": only the command.
   * - "detail" and "never": nothing.
   */
  readonly show?: "all" | RegExp | "command" | "detail" | "never";
  /** Further arguments, which only `--verbose` and an error message show. */
  readonly detailArgs?: readonly string[];
  /** A file name to print as a redirection (`> FILE`). The output is then hidden, and the caller writes the file. */
  readonly outputFile?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * Prints a command as a user would type it, runs it, and shows its output. Returns its standard output. If the command
 * fails, the error holds the command and its output, even if they were hidden.
 */
export async function runCommand(
  program: Program,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<string> {
  const { input, detailArgs = [], outputFile } = options;
  const show = narrator.isVerbose && options.show !== "never" ? "all" : (options.show ?? "all");
  const format = (words: readonly string[]): string =>
    [program.displayName, ...words].map(shellQuote).join(" ") + (outputFile === undefined ? "" : ` > ${outputFile}`);
  const allArgs = [...args, ...detailArgs];
  const line = format(narrator.isVerbose ? allArgs : args);
  if (show !== "detail" && show !== "never")
    narrator.line(`$ ${line}${input === undefined ? "" : ` <<'EOF'\n${input.trimEnd()}\nEOF`}`);
  const running = execute(program, allArgs, options, show === "all");
  const { code, stdout, transcript } = await narrator.whileWaiting(format(args.slice(0, 3)), running);
  if (code !== 0)
    throw new DemoError(`"${format(allArgs)}" failed with exit code ${String(code)}:\n${transcript.trim()}`);
  if (show instanceof RegExp) for (const text of stdout.split("\n")) if (show.test(text)) narrator.line(text);
  return stdout;
}

interface Outcome {
  readonly code: number;
  readonly stdout: string;
  /** What a terminal would have shown. Redirected output is left out, because it can be a private key. */
  readonly transcript: string;
}

async function execute(
  program: Program,
  args: readonly string[],
  { input, outputFile, env = {} }: CommandOptions,
  showsOutput: boolean,
): Promise<Outcome> {
  const child = spawn(program.path, [...(program.args ?? []), ...args], {
    // The commands use paths that are relative to the repository root.
    cwd: repositoryRoot,
    stdio: ["pipe", "pipe", "pipe"],
    env: { ...process.env, ...env },
    timeout: COMMAND_TIMEOUT_MS,
  });
  // Ignore write errors. If the program exits without reading its input, its exit code reports the failure.
  child.stdin.on("error", () => {}).end(input);
  let stdout = "";
  let transcript = "";
  const record = (text: string, stream: NodeJS.WriteStream): void => {
    transcript += text;
    if (showsOutput) narrator.write(text, stream);
  };
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
    if (outputFile === undefined) record(text, process.stdout);
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => record(text, process.stderr));
  const code = await new Promise<number>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (status) => resolve(status ?? 1));
  });
  return { code, stdout, transcript };
}
