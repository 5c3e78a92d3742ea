import type { Command } from "commander";
import type { BackupDeleteFlags } from "../backup/backup-delete-command.ts";
import { addSnapshotFlags, runJobCommand } from "./store-flags.ts";
import type { Terminal } from "./terminal.ts";

/** Adds `kvorum-operator backup-delete`, which a Job runs to remove a backup from its store. */
export function addBackupDeleteCommand(program: Command, terminal: Terminal): void {
  const command = program.command("backup-delete").description("delete a stored snapshot and its manifest");
  command.option("--backup-uid <uid>", "keep the snapshot if its manifest belongs to a different EtcdBackup");
  addSnapshotFlags(command).action(async (flags: BackupDeleteFlags) => {
    const { backupDelete } = await import("../backup/backup-delete-command.ts");
    await runJobCommand(backupDelete, flags, terminal);
  });
}
