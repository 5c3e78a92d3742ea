import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import type { BackupUploadFlags } from "../backup/backup-upload-command.ts";
import { addStoreFlags, runWork, WORK_FOLDER } from "./store-flags.ts";
import type { Terminal } from "./terminal.ts";

type Given = Omit<BackupUploadFlags, "endpoints" | "peerPort" | "tls"> & {
  readonly endpoint: string;
  readonly peerPort: string;
  readonly tlsFolder?: string;
};

/** `kvorum-operator backup-upload`: the work of a backup's first Job. */
export function addBackupUploadCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("backup-upload")
    .description("take a snapshot from a healthy follower, store it, read it back, and write its manifest");
  addStoreFlags(command)
    .option("--endpoint <urls>", "client URLs of members with commas between", "")
    .option("--data-dir <folder>", "instead of these: the volume of a member that does not run")
    .requiredOption("--backup <name>", "name of the EtcdBackup")
    .option("--backup-uid <uid>", "its uid: what another one of that name has stored is not taken for its own")
    .requiredOption("--cluster-uid <uid>", "uid of the EtcdCluster")
    .option("--cluster-id <hex>", "id of the cluster that the members must have")
    .option("--alone", "take the member as it is: it may have no quorum behind it")
    .option("--peer-port <port>", "where members tell their release", "2380")
    .option("--tls-folder <folder>", "where ca.crt, tls.crt and tls.key are, for endpoints with https")
    .option("--work-folder <folder>", "where the snapshot lies on its way", WORK_FOLDER)
    .action(async (flags: Given) => {
      const endpoints = flags.endpoint.split(",").filter((endpoint) => endpoint !== "");
      const { backupUpload } = await import("../backup/backup-upload-command.ts");
      const tls = flags.tlsFolder === undefined ? undefined : filesIn(flags.tlsFolder);
      await runWork(backupUpload, { ...flags, endpoints, peerPort: Number(flags.peerPort), tls }, terminal);
    });
}

function filesIn(folder: string): NonNullable<BackupUploadFlags["tls"]> {
  const [ca, cert, key] = ["ca.crt", "tls.crt", "tls.key"].map((name) => readFileSync(join(folder, name)));
  return { ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) };
}
