import type { Command } from "commander";
import type { Revision } from "../../lib/base/ids.ts";
import type { HashKvResult } from "../../state/mvcc/hash.ts";
import { requireOneArgument } from "./cobra-arguments.ts";
import { CommandError } from "../command-error.ts";
import { subcommand } from "../command-line.ts";
import { hashKvOfFile } from "./hash-kv-of-file.ts";
import { lockWaitMs } from "./lock-wait.ts";
import { resultPrinter, type PrintableResult } from "./result-printer.ts";

/**
 * Adds `etcdutl hashkv`, which computes the hash of the key history in a snapshot file or data directory. The hash is
 * used to compare members.
 */
export function addHashKvCommand(program: Command): void {
  subcommand(program, "hashkv")
    .description("print the hash of the key history in a snapshot file")
    .argument("[file]", "a file from 'etcdctl snapshot save', or the data directory of a stopped Kvorum member")
    .option("--rev <revision>", "hash up to this revision; 0 means the latest revision", "0")
    .addHelpText(
      "after",
      `
Prints the hash, its revision and the compact revision, as 'etcdctl endpoint hashkv' does for a running member. If these
values match at the same revision, two members, or a member and its backup, have the same history.

For a data directory, the hash covers only the store. It excludes entries that are only in the write-ahead log, which the
member applies at its next start.`,
    )
    .action(async (_file: unknown, flags: { readonly rev: string }, command: Command) => {
      const revision = parseRevision(flags.rev);
      const file = requireOneArgument(command.args);
      const format: { writeOut: string } = command.optsWithGlobals();
      const print = resultPrinter(format.writeOut);
      process.stdout.write(print(hashResult(await hashKvOfFile(file, revision, lockWaitMs(command)))));
    });
}

function hashResult({ hash, revision, compactRevision }: HashKvResult): PrintableResult {
  return {
    json: { hash, hashRevision: revision, compactRevision },
    fields: [
      ["Hash", hash],
      ["Hash revision", revision],
      ["Compact revision", compactRevision],
    ],
    columns: [
      ["HASH", String(hash)],
      ["HASH REVISION", String(revision)],
      ["COMPACT REVISION", String(compactRevision)],
    ],
  };
}

/**
 * Parses --rev, with Go's error messages for an invalid int64. It rejects values of 2^53 and above, which no revision
 * reaches.
 */
function parseRevision(text: string): Revision {
  const fail = (reason: string): never => {
    const value = JSON.stringify(text);
    throw new CommandError(`invalid argument ${value} for "--rev" flag: strconv.ParseInt: parsing ${value}: ${reason}`);
  };
  if (!/^[+-]?(\d+|0x[0-9a-f]+)$/i.test(text)) fail("invalid syntax");
  const magnitude = Number(text.replace(/^[+-]/, ""));
  if (!Number.isSafeInteger(magnitude)) fail("value out of range");
  return text.startsWith("-") ? -magnitude : magnitude;
}
