import type { Command } from "commander";
import { KVORUM_VERSION } from "../lib/base/versions.ts";
import { nodeDisk } from "../storage/disk/node-disk.ts";
import { dataFolder } from "../member/data-dir/data-folder.ts";
import { walExists } from "../storage/wal/wal.ts";
import { addClientCommands, CLIENT_COMMANDS } from "./client/client-commands.ts";
import { addBooleanFlagValues } from "./client/connection-flags.ts";
import { CommandError, ExitCode } from "./command-error.ts";
import { requireSingleArgument, requireUtf8, runTool, subcommand, toolCommand } from "./command-line.ts";
import { addDevCommand } from "./dev/dev-command.ts";
import { addMemberCommand } from "./member.ts";
import { startTool } from "./start-tool.ts";
import { dumpLog, type DumpFormat } from "./wal/dump-log.ts";
import { rawArguments } from "./io/raw-arguments.ts";

/** Runs the subcommands of `kvorum`, except `etcd` and `etcdutl`, which `kvorum-main.ts` starts. */
export async function kvorumMain(args: readonly string[]): Promise<void> {
  const program = toolCommand("kvorum")
    .description(
      "Kvorum is an etcd-compatible key-value store. Its Kubernetes operator is the command kvorum-operator.",
    )
    .version(`kvorum ${KVORUM_VERSION}`, "--version", "print the version");
  addDevCommand(program);
  addToolCommand(program, "demo", "create, scale, back up and restore a cluster on a throwaway Kubernetes");
  addToolCommand(program, "path", "print the folder of the Helm chart, or of the image's build context");
  addClientCommands(program);
  addDelegatedCommand(program, "etcd", "run a member, with etcd's flags");
  addDelegatedCommand(
    program,
    "etcdutl",
    "inspect and restore snapshots and data directories, with etcdutl's commands",
  );
  addMemberCommand(program);
  addDumpLogCommand(program);
  const raw = rawArguments(args);
  // The client commands accept arbitrary bytes as keys and values, and validate their other arguments themselves.
  program.hook("preAction", (_, command) => {
    if (!CLIENT_COMMANDS.includes(command.name())) requireUtf8(raw, "ETCD_");
  });
  await runTool(program, addBooleanFlagValues(raw));
}

/** Adds a command that is a separate program, and that parses its own arguments. */
function addToolCommand(program: Command, name: "demo" | "path", description: string): void {
  subcommand(program, name)
    .description(description)
    .helpOption(false)
    .allowUnknownOption()
    .action((_flags: unknown, command: Command) => startTool(name, command.args));
}

/**
 * Adds a placeholder for a command that `kvorum-main.ts` starts, so that the help lists the command. The placeholder's
 * action runs only if a flag precedes the command name.
 */
function addDelegatedCommand(program: Command, name: string, description: string): void {
  subcommand(program, name)
    .description(description)
    .allowUnknownOption()
    .action(() => {
      throw new CommandError(`"${name}" must be the first argument`, ExitCode.badArguments);
    });
}

function addDumpLogCommand(program: Command): void {
  subcommand(program, "dump-log")
    .description("print the committed entries of a member's log")
    .argument("[data-dir]", "the member's data directory")
    .option("--format <format>", "output format: requests (binary) or text", "requests")
    .option("--wal-dir <dir>", "the directory of the write-ahead log, if the member runs with --wal-dir", "")
    .addHelpText(
      "after",
      `
The command only reads and takes no lock. It works while the member runs, after a crash, and on etcd's data directories.

  requests   Every committed request since index 1, in log order. Each is an etcdserverpb.InternalRaftRequest, preceded
             by its length as a varint. Nothing else is written to standard output.
  text       One line per entry with its index, term, type and content as JSON. A joint membership change appears as an
             entry with phase "enter-joint" and a later entry with phase "leave-joint".

  kvorum dump-log default.etcd --format text | tail

The log records a commit up to half a second late. The last acknowledged writes of a running or killed member can
therefore be missing from "requests", and be marked as uncommitted in "text".

If a record is corrupt, the command prints its file and offset and exits with code 1. An incomplete write at the end of
the log does not count as corruption.`,
    )
    .action(async (_folder: unknown, flags: { format: string; walDir: string }, command: Command) => {
      const root = requireSingleArgument(command.args, "dump-log");
      const folder = flags.walDir || dataFolder(root, undefined).wal;
      if (!(await walExists(nodeDisk, folder))) throw new CommandError(`${folder} contains no write-ahead log`);
      await dumpLog(folder, parseFormat(flags.format));
    });
}

function parseFormat(text: string): DumpFormat {
  if (text === "requests" || text === "text") return text;
  throw new CommandError(`unknown format "${text}": use requests or text`, ExitCode.badArguments);
}
