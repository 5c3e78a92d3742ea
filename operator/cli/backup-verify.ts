import type { Command } from "commander";
import type { BackupVerifyFlags } from "../backup/backup-verify-command.ts";
import { addSnapshotFlags, parseJson, runJobCommand, WORK_FOLDER } from "./store-flags.ts";
import type { Terminal } from "./terminal.ts";

/** Adds `kvorum-operator backup-verify`, which a Job runs to check that a stored backup is still intact. */
export function addBackupVerifyCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("backup-verify")
    .description("read a stored snapshot and verify it against its manifest");
  addSnapshotFlags(command)
    .option("--sha256 <hex>", "expected SHA-256 checksum of the snapshot")
    .option("--work-folder <dir>", "directory for the temporary copy of the snapshot", WORK_FOLDER)
    .option("--keep-folder <dir>", "directory in which to keep the decrypted snapshot, under its key, for a restore")
    .option("--revisions-of <json>", "list of NAMESPACE/CLUSTER whose highest revision is kept too", parseJson)
    .action(async (flags: BackupVerifyFlags) => {
      const { backupVerify } = await import("../backup/backup-verify-command.ts");
      await runJobCommand(backupVerify, flags, terminal);
    });
}
