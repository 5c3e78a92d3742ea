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
    .description("take a snapshot from a healthy follower, upload and verify it, and write its manifest");
  addStoreFlags(command)
    .option("--endpoint <urls>", "comma-separated client URLs of the members", "")
    .option("--data-dir <dir>", "read the volume of a stopped member instead of using --endpoint")
    .option(
      "--from-archive <json>",
      "rebuild the snapshot from the archive; takes an EtcdBackup's spec.fromArchive",
      (text) => JSON.parse(text) as unknown,
    )
    .requiredOption("--backup <name>", "name of the EtcdBackup")
    .option("--backup-uid <uid>", "UID of the EtcdBackup, to distinguish it from an earlier one with the same name")
    .requiredOption("--cluster-uid <uid>", "UID of the EtcdCluster")
    .option("--cluster-id <hex>", "expected cluster ID of the members")
    .option("--alone", "take the snapshot even if the member has no quorum")
    .option("--peer-port <port>", "peer port, on which the members report their version", "2380")
    .option("--tls-folder <dir>", "directory with ca.crt, tls.crt and tls.key, for https endpoints")
    .option("--work-folder <dir>", "directory for the temporary copy of the snapshot", WORK_FOLDER)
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
