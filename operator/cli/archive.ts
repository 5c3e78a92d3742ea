import { InvalidArgumentError, type Command } from "commander";
import { standardTextLog } from "../../server/cli/io/standard-log.ts";
import type { ArchiveFlags } from "../backup/archive/archive-command.ts";
import type { ArchiveVerifyFlags } from "../backup/archive/archive-verify-command.ts";
import { durationMs } from "../types/schema/duration.ts";
import { POD_UID_VARIABLE, PORTS } from "../types/names.ts";
import { addStoreLocationFlags, runJobCommand, WORK_FOLDER } from "./store-flags.ts";
import type { Terminal } from "./terminal.ts";

type ParsedFlags = Omit<ArchiveFlags, "periodMs" | "retentionMs"> & { readonly period: number; readonly keep: number };

/**
 * Adds `kvorum-operator archive`, which runs the archiver of a backup schedule. The archiver continuously uploads every
 * change of a cluster to a backup store.
 */
export function addArchiveCommand(program: Command): void {
  const command = program.command("archive").description("write every change of a cluster to a store, until SIGTERM");
  addTimelineFlags(command)
    .requiredOption("--endpoint <urls>", "comma-separated client URLs of the cluster")
    .requiredOption("--period <duration>", "how often to upload", parseDurationMs)
    .requiredOption("--keep <duration>", "how far back the archive reaches", parseDurationMs)
    .option("--tls-folder <dir>", "directory with ca.crt, tls.crt and tls.key, for https endpoints")
    .option("--port <port>", "port on which the archiver reports its state", Number, PORTS.metrics)
    .action(async ({ period: periodMs, keep: retentionMs, ...flags }: ParsedFlags) => {
      const { runArchiver } = await import("../backup/archive/archive-command.ts");
      const out = standardTextLog("stdout");
      const stop = new AbortController();
      for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());
      await runArchiver(
        { ...flags, periodMs, retentionMs, podUid: process.env[POD_UID_VARIABLE] },
        (line) => out(`${new Date().toISOString()} ${line}\n`),
        stop.signal,
      );
    });
}

/**
 * Adds `kvorum-operator archive-verify`, which checks the archive as part of a rehearsal (a test restore in a throwaway
 * Job).
 */
export function addArchiveVerifyCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("archive-verify")
    .description("rebuild a revision from the archive, and discard the result");
  addTimelineFlags(command)
    .requiredOption("--revision <number>", "revision to rebuild", Number)
    .option("--work-folder <dir>", "directory for the temporary files", WORK_FOLDER)
    .action(async (flags: ArchiveVerifyFlags) => {
      const { archiveVerify } = await import("../backup/archive/archive-verify-command.ts");
      await runJobCommand(archiveVerify, flags, terminal);
    });
}

/**
 * Adds the flags that select a store and a timeline in it. A timeline is one continuous history of a cluster's
 * revisions.
 */
function addTimelineFlags(command: Command): Command {
  return addStoreLocationFlags(command)
    .requiredOption("--namespace <name>", "namespace of the EtcdCluster")
    .requiredOption("--cluster <name>", "name of the EtcdCluster")
    .requiredOption("--cluster-uid <uid>", "UID of the EtcdCluster")
    .requiredOption("--cluster-id <hex>", "cluster ID of the members");
}

function parseDurationMs(text: string): number {
  const ms = durationMs(text);
  if (ms === undefined) throw new InvalidArgumentError("Use a duration such as 10s or 168h.");
  return ms;
}
