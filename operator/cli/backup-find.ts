import type { Command } from "commander";
import type { BackupFindFlags } from "../backup/backup-find-command.ts";
import { addStoreLocationFlags, runJobCommand } from "./store-flags.ts";
import type { Terminal } from "./terminal.ts";

/** Adds `kvorum-operator backup-find`, which a Job runs to find the latest backup of a cluster. */
export function addBackupFindCommand(program: Command, terminal: Terminal): void {
  const command = program.command("backup-find").description("find the latest backup of a cluster in a store");
  addStoreLocationFlags(command)
    .requiredOption("--namespace <name>", "namespace of the cluster that was backed up")
    .requiredOption("--cluster <name>", "name of the cluster that was backed up")
    .option("--cluster-uid <uid>", "UID of the EtcdCluster, if several clusters have had that name")
    .action(async (flags: BackupFindFlags) => {
      const { backupFind } = await import("../backup/backup-find-command.ts");
      await runJobCommand(backupFind, flags, terminal);
    });
}
