import { Command, CommanderError } from "commander";
import { CommandError, explainError, ExitCode } from "./command-error.ts";
import { validateUtf8Arguments } from "./io/raw-arguments.ts";
import { outputFailure } from "./io/standard-output.ts";

/**
 * Creates the root command of a tool. All tools follow the same conventions. An error is one "Error: …" line on
 * standard error, with etcd's exit code. Help goes to standard output. A bug prints its stack trace.
 */
export function toolCommand(name: string): Command {
  return applyConventions(new Command(name));
}

/** Adds a subcommand that follows the same conventions as `toolCommand`. */
export function subcommand(parent: Command, name: string): Command {
  return applyConventions(parent.command(name));
}

function applyConventions(command: Command): Command {
  return command
    .exitOverride()
    .allowExcessArguments()
    .helpCommand(false)
    .configureHelp({ helpWidth: 120 })
    .configureOutput({ writeErr: () => {}, outputError: () => {} });
}

/** Throws unless these arguments, and the environment variables with this prefix, are valid UTF-8. */
export function requireUtf8(args: readonly string[], variablePrefix: string): void {
  const problem = validateUtf8Arguments(args, variablePrefix);
  if (problem !== undefined) throw new CommandError(problem, ExitCode.badArguments);
}

/** Runs a tool to completion and sets the exit code. */
export async function runTool(program: Command, args: readonly string[]): Promise<void> {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    // The reader has closed the pipe because it needs no more output.
    if (error.code === "EPIPE") process.exit(0);
    process.stderr.write(`Error: ${outputFailure(error).message}\n`);
    process.exit(ExitCode.error);
  });
  try {
    await program.parseAsync(args, { from: "user" });
  } catch (error) {
    if (error instanceof CommanderError) return showUsageError(program, error);
    const explained = explainError(error);
    if (explained === undefined) throw error;
    process.stderr.write(`Error: ${explained.line}\n`);
    process.exitCode = explained.exitCode;
  }
}

/**
 * Returns a command's single argument. If there is not exactly one, throws an error with etcd's exit code for bad
 * arguments.
 */
export function requireSingleArgument(args: readonly string[], command: string): string {
  const [argument] = args;
  if (argument === undefined || args.length > 1) {
    throw new CommandError(`${command} requires exactly one argument`, ExitCode.badArguments);
  }
  return argument;
}

/** Parses a flag's value as an unsigned integer, with Go's error messages. */
export function parseCount(text: string, flag: string): number {
  const fail = (reason: string): never => {
    const value = JSON.stringify(text);
    throw new CommandError(
      `invalid argument ${value} for "--${flag}" flag: strconv.ParseUint: parsing ${value}: ${reason}`,
    );
  };
  if (!/^(\d+|0x[0-9a-f]+)$/i.test(text)) fail("invalid syntax");
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : fail("value out of range");
}

/**
 * Rewrites `--flag=true` to `--flag`, and drops `--flag=false`, for each flag in `booleanFlags`. Go's flags accept this
 * syntax, but commander does not.
 */
export function normalizeBooleanFlags(args: readonly string[], booleanFlags: readonly string[]): readonly string[] {
  return args.flatMap((arg) => {
    const [, name = "", value = ""] = /^--([^=]+)=(true|false|1|0|t|f)$/i.exec(arg) ?? [];
    if (!booleanFlags.includes(name)) return [arg];
    return /^(true|1|t)$/i.test(value) ? [`--${name}`] : [];
  });
}

function showUsageError(program: Command, error: CommanderError): void {
  if (error.exitCode === 0) return;
  if (error.code === "commander.help") {
    // The subcommand is missing, so list the available ones.
    process.stdout.write(helpForArguments(program));
    return;
  }
  process.stderr.write(`Error: ${cobraErrorMessage(program, error)}\nRun '${program.name()} --help' for usage.\n`);
  process.exitCode = ExitCode.error;
}

function helpForArguments(program: Command): string {
  const requested =
    program.args.length === 0 ? program : program.commands.find((command) => command.name() === program.args[0]);
  return (requested ?? program).helpInformation();
}

function cobraErrorMessage(program: Command, { code, message }: CommanderError): string {
  const quotedName = /'([^']*)'/.exec(message)?.[1] ?? "";
  if (code === "commander.unknownCommand") return `unknown command "${quotedName}" for "${program.name()}"`;
  if (code === "commander.unknownOption") return `unknown flag: ${quotedName}`;
  if (code === "commander.optionMissingArgument") return `flag needs an argument: ${quotedName.split(" ")[0] ?? ""}`;
  return message.replace(/^error: /, "");
}
