import { Command, CommanderError } from "commander";
import { ConfigError } from "../config/config.ts";
import { FAILPOINTS } from "../config/failpoints.ts";
import { OPERATOR_VERSION } from "../config/version.ts";
import { ConnectionError } from "../kube/connection.ts";
import { ListenError } from "../observability/health-server.ts";
import { addArchiveCommand, addArchiveVerifyCommand } from "./archive.ts";
import { addBackupDeleteCommand } from "./backup-delete.ts";
import { addBackupFindCommand } from "./backup-find.ts";
import { addBackupUploadCommand } from "./backup-upload.ts";
import { addBackupVerifyCommand } from "./backup-verify.ts";
import { JobFailedError } from "./job-failed-error.ts";
import { addRehearseCommand } from "./rehearse.ts";
import { addRestoreFetchCommand } from "./restore-fetch.ts";
import { addRunCommand } from "./run-command.ts";
import type { Terminal } from "./terminal.ts";

/** The exit codes. A failure may be temporary, but a usage error needs a change to the command or its settings. */
const EXIT_FAILED = 1;
const EXIT_USAGE = 2;

/**
 * The functions that add the subcommands to the program. To add a command that runs in a Job, such as an upload or a
 * download, create a file in this directory and list its function here.
 */
const COMMANDS: readonly ((program: Command, terminal: Terminal) => void)[] = [
  addRunCommand,
  addBackupUploadCommand,
  addBackupVerifyCommand,
  addBackupDeleteCommand,
  addBackupFindCommand,
  addRestoreFetchCommand,
  addArchiveCommand,
  addArchiveVerifyCommand,
  addRehearseCommand,
  addFailpointsCommand,
  addVersionCommand,
];

/** Runs the `kvorum-operator` command and returns its exit code. */
export async function operatorMain(args: readonly string[], terminal: Terminal): Promise<number> {
  const output = { writeOut: terminal.out, writeErr: terminal.err, outputError: () => {} };
  const program = new Command("kvorum-operator")
    .description("Runs etcd-compatible Kvorum clusters on Kubernetes.")
    .helpCommand(false)
    .exitOverride()
    .configureHelp({ helpWidth: 120 })
    .configureOutput(output);
  for (const add of COMMANDS) add(program, terminal);
  try {
    await program.parseAsync(args, { from: "user" });
    return 0;
  } catch (error) {
    return reportError(error, terminal);
  }
}

/**
 * Prints an expected error and returns the exit code. Rethrows any other error, because it is a bug and needs its stack
 * trace.
 */
function reportError(error: unknown, { err }: Terminal): number {
  if (error instanceof CommanderError) {
    if (error.exitCode === 0) return 0;
    if (error.code !== "commander.help") {
      err(`Error: ${error.message.replace(/^error: /, "")}\nRun "kvorum-operator --help" for usage.\n`);
    }
    return EXIT_USAGE;
  }
  // The command has already printed the reason as its last line.
  if (error instanceof JobFailedError) return error.exitCode;
  if (error instanceof ConfigError || error instanceof ConnectionError || error instanceof ListenError) {
    for (const line of error.message.split("\n")) err(`Error: ${line}\n`);
    return error instanceof ConfigError ? EXIT_USAGE : EXIT_FAILED;
  }
  throw error;
}

function addVersionCommand(program: Command, { out }: Terminal): void {
  program
    .command("version")
    .description("print the version")
    .action(() => out(`kvorum-operator ${OPERATOR_VERSION}\n`));
}

function addFailpointsCommand(program: Command, { out }: Terminal): void {
  program
    .command("failpoints")
    .description("list the failpoints for tests: KVORUM_FAILPOINTS=NAME[:exit|:error|:pause=MS],…")
    .action(() => {
      const width = Math.max(...Object.keys(FAILPOINTS).map((name) => name.length));
      for (const [name, meaning] of Object.entries(FAILPOINTS)) out(`${name.padEnd(width)}  ${meaning}\n`);
    });
}
