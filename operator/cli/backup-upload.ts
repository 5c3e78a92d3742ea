import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Option, type Command } from "commander";
import type { BackupUploadFlags } from "../backup/backup-upload-command.ts";
import { addSnapshotFlags, parseJson, runJobCommand, WORK_FOLDER } from "./store-flags.ts";
import type { Terminal } from "./terminal.ts";

type ParsedFlags = Omit<BackupUploadFlags, "endpoints" | "peerPort" | "tls" | "user"> & {
  readonly endpoint: string;
  readonly peerPort: string;
  readonly tlsFolder?: string;
  readonly tlsServerName?: string;
  readonly insecureSkipTlsVerify?: true;
  readonly passwordFile?: string;
  readonly userFile?: string;
};

/** Adds `kvorum-operator backup-upload`, which a Job runs to take a snapshot and upload it to a store. */
export function addBackupUploadCommand(program: Command, terminal: Terminal): void {
  const command = program
    .command("backup-upload")
    .description("take a snapshot from a healthy follower, upload and verify it, and write its manifest");
  addSnapshotFlags(command)
    .option("--endpoint <urls>", "comma-separated client URLs of the members", "")
    .option("--data-dir <dir>", "read the volume of a stopped member instead of using --endpoint")
    .option(
      "--from-archive <json>",
      "rebuild the snapshot from the archive; takes an EtcdBackup's spec.fromArchive",
      parseJson,
    )
    .requiredOption("--backup <name>", "name of the EtcdBackup")
    .option("--backup-uid <uid>", "UID of the EtcdBackup, to distinguish it from an earlier one with the same name")
    .requiredOption("--cluster-uid <uid>", "UID of the EtcdCluster")
    .option("--cluster-id <hex>", "expected cluster ID of the members")
    .option("--alone", "take the snapshot even if the member has no quorum")
    .option("--replaced-data", "mark the snapshot, so that a search for the latest backup skips it")
    .option("--ancestors <json>", "the clusters that this one descends from, for the manifest", parseJson)
    .option("--peer-port <port>", "peer port, on which the members report their version", "2380")
    .option("--tls-folder <dir>", "directory with ca.crt, tls.crt and tls.key, for https endpoints")
    .option("--tls-server-name <name>", "name that the members' certificates must have (default: the endpoint's host)")
    .option("--insecure-skip-tls-verify", "accept any certificate from the members")
    .option("--external", "the endpoints belong to an etcd that the operator does not run")
    .option("--password-file <file>", "file with the password for a login")
    .option("--user-file <file>", "file with the user's name (default: root)")
    .addOption(
      new Option("--compression <format>", "compress the snapshot (default: no compression)").choices(["zstd"]),
    )
    .option("--work-folder <dir>", "directory for the temporary copy of the snapshot", WORK_FOLDER)
    .action(async (flags: ParsedFlags) => {
      const endpoints = flags.endpoint.split(",").filter((endpoint) => endpoint !== "");
      const { backupUpload } = await import("../backup/backup-upload-command.ts");
      const tls = loadTls(flags);
      const user = loadUserCredentials(flags);
      await runJobCommand(backupUpload, { ...flags, endpoints, peerPort: Number(flags.peerPort), tls, user }, terminal);
    });
}

const readValueFile = (file: string): string => readFileSync(file, "utf8").replace(/\r?\n$/, "");

function loadUserCredentials({ passwordFile, userFile = "" }: ParsedFlags): BackupUploadFlags["user"] {
  if (passwordFile === undefined) return undefined;
  return { name: existsSync(userFile) ? readValueFile(userFile) : "root", password: readValueFile(passwordFile) };
}

function loadTls({ tlsFolder, tlsServerName, insecureSkipTlsVerify, external }: ParsedFlags): BackupUploadFlags["tls"] {
  if ((tlsFolder ?? tlsServerName ?? insecureSkipTlsVerify) === undefined) return undefined;
  return {
    ...(tlsFolder !== undefined && readTlsFiles(tlsFolder, external === true)),
    ...(tlsServerName !== undefined && { serverName: tlsServerName }),
    ...(insecureSkipTlsVerify && { isVerified: false }),
  };
}

/**
 * Reads the TLS files in a directory. They are optional for an external etcd, which may need only a CA or only a
 * certificate.
 */
function readTlsFiles(folder: string, areOptional: boolean): NonNullable<BackupUploadFlags["tls"]> {
  const [ca, cert, key] = ["ca.crt", "tls.crt", "tls.key"]
    .map((name) => join(folder, name))
    .map((file) => (areOptional && !existsSync(file) ? undefined : readFileSync(file)));
  return { ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) };
}
