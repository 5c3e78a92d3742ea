import type { Command } from "commander";
import { DEFAULT_COMPATIBILITY } from "../../lib/base/compatibility.ts";
import { KVORUM_VERSION } from "../../lib/base/versions.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { BboltReader } from "../../storage/snapshot/bbolt-reader.ts";
import { snapshotStatus } from "../../storage/snapshot/snapshot-file.ts";
import { CommandError } from "../command-error.ts";
import {
  requireSingleArgument,
  requireUtf8,
  runTool,
  subcommand,
  toolCommand,
  normalizeBooleanFlags,
} from "../command-line.ts";
import { rawArguments } from "../io/raw-arguments.ts";
import { addCompletionCommand } from "./completion-command.ts";
import { addConvertToEtcdCommand } from "./convert-to-etcd-command.ts";
import { addDefragCommand } from "./defrag-command.ts";
import { addHashKvCommand } from "./hashkv-command.ts";
import { addMigrateCommand } from "./migrate-command.ts";
import { expandCommandNames } from "./expand-command-names.ts";
import { addRestoreCommand } from "./restore-command.ts";
import { resultPrinter } from "./result-printer.ts";
import { statusResult } from "./snapshot-status-output.ts";
import { rejectStoreCopy } from "./restore-store-copy.ts";

const BOOLEAN_FLAGS = ["skip-hash-check", "mark-compacted", "force"];

/**
 * Runs `etcdutl`. Like etcd's tool of the same name, it works on snapshot files and data directories, but the data
 * directories must be Kvorum's.
 */
export async function etcdutlMain(args: readonly string[]): Promise<void> {
  const program = etcdutlCommand().hook("preAction", () => requireUtf8(rawArguments(args), "ETCD_"));
  await runTool(program, normalizeBooleanFlags(expandCommandNames(program, args), BOOLEAN_FLAGS));
}

/** Builds the `etcdutl` command with all its subcommands. */
export function etcdutlCommand(): Command {
  const program = toolCommand("etcdutl")
    .description("Inspects and modifies snapshot files and the data directories of stopped members.")
    .option("-w, --write-out <format>", "output format: simple, table, json or fields", "simple")
    .option("--timeout <duration>", "how long to wait for a data directory that is in use; 0 waits forever", "10s")
    .addHelpText(
      "after",
      `
To restore a backup and start a member from it:
  etcdctl snapshot save backup.db                        # save a snapshot of a running cluster
  etcdutl snapshot status backup.db -w table             # inspect it
  etcdutl snapshot restore backup.db --data-dir new.etcd # create the data directory of a new cluster
  etcd --data-dir new.etcd                               # start the member`,
    );
  addDefragCommand(program);
  const snapshot = subcommand(program, "snapshot").description("inspect or restore a snapshot file");
  addStatusCommand(snapshot);
  addRestoreCommand(snapshot);
  addHashKvCommand(program);
  addVersionCommand(program);
  addCompletionCommand(program);
  addMigrateCommand(program);
  addConvertToEtcdCommand(program);
  return program;
}

function addVersionCommand(program: Command): void {
  subcommand(program, "version")
    .description("print the version of etcdutl")
    .action(() => {
      const [major, minor] = DEFAULT_COMPATIBILITY.version.split(".");
      process.stdout.write(
        `etcdutl version: ${DEFAULT_COMPATIBILITY.version}\nAPI version: ${major}.${minor}\nKvorum version: ${KVORUM_VERSION}\n`,
      );
    });
}

function addStatusCommand(snapshot: Command): void {
  subcommand(snapshot, "status")
    .description("print the hash, revision, key count, size and version of a snapshot file")
    .argument("[file]", "a file from 'etcdctl snapshot save'")
    .addHelpText(
      "after",
      `
The command reads the whole file and checks its structure without changing it. The hash covers all buckets, so it differs
from the hash of 'etcdctl endpoint hashkv'. Use it to compare two snapshot files. Only a restore verifies the file's
trailing SHA-256.`,
    )
    .action(async (_file: unknown, _options: unknown, command: Command) => {
      const file = requireSingleArgument(command.args, "snapshot status");
      const format: { writeOut: string } = command.optsWithGlobals();
      const print = resultPrinter(format.writeOut);
      process.stdout.write(print(statusResult(await readStatus(file))));
    });
}

/**
 * Reads the status of a snapshot file. If the file is missing or invalid, throws an error that `explainError` turns
 * into a one-line message.
 */
export async function readStatus(path: string): ReturnType<typeof snapshotStatus> {
  if (!(await nodeDisk.exists(path))) throw new CommandError(`stat ${path}: no such file or directory`);
  await rejectStoreCopy(path);
  const file = await nodeDisk.open(path, "read");
  try {
    if (!(await BboltReader.isDatabase(file))) throw new CommandError("invalid database");
    return await snapshotStatus(file);
  } finally {
    await file.close();
  }
}
