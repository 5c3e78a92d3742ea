import { setFlagsFromString } from "node:v8";
import type { Command } from "commander";
import type { StoreFlags } from "../backup/store/open-store.ts";
import type { JobEnvironment } from "../backup/job/job-result.ts";
import { JobFailedError } from "./job-failed-error.ts";
import type { Terminal } from "./terminal.ts";
import { POD_UID_VARIABLE, PROGRESS_PORT_VARIABLE, SPACE_LIMIT_VARIABLE } from "../types/names.ts";

/** Buffers count against the heap's growth, so the operator's setting would collect after every few MB of a snapshot. */
const JOB_HEAP_GROWING_PERCENT = 100;

/**
 * Adds the flags that select a store, a snapshot in it, and the file for the Job's result.
 *
 * Each Job command imports its implementation only when it runs. The operator runs from the same program, and should
 * not load an S3 client and a database into its memory.
 */
export function addSnapshotFlags(command: Command): Command {
  return addStoreLocationFlags(command).requiredOption(
    "--key <key>",
    "key of the snapshot, relative to the store's prefix",
  );
}

/** Adds only the store and result flags, for a command that does not work on one specific snapshot. */
export function addStoreLocationFlags(command: Command): Command {
  return command
    .requiredOption("--store <url>", "URL of the store: s3://bucket/prefix, az://container/prefix or file:///directory")
    .option("--s3-endpoint <url>", "URL of the S3 server (default: AWS)")
    .option("--s3-region <region>", "region of the bucket")
    .option("--s3-force-path-style", "use path-style URLs instead of virtual-hosted-style URLs")
    .option("--s3-ca-file <file>", "private CA that signed the S3 server's certificate")
    .option("--s3-credentials-folder <dir>", "directory with the files accessKeyId and secretAccessKey")
    .option("--s3-sts-endpoint <url>", "URL of an STS server that exchanges a token for credentials")
    .option("--s3-token-file <file>", "file with the token for the STS server")
    .option("--s3-proxy <url>", "HTTP proxy for the S3 and STS servers")
    .option("--s3-no-proxy <hosts>", "comma-separated hosts that bypass the proxy")
    .option("--s3-proxy-credentials-folder <dir>", "directory with the files username and password for the proxy")
    .option("--azure-account <name>", "name of the Azure storage account")
    .option("--azure-endpoint <url>", "URL of the account's Blob service (default: Azure's public cloud)")
    .option("--azure-credentials-folder <dir>", "directory with the file accountKey (default: workload identity)")
    .option("--azure-ca-file <file>", "private CA that signed the Blob service's certificate")
    .option("--azure-proxy <url>", "HTTP proxy for the Blob service and Microsoft Entra ID")
    .option("--azure-no-proxy <hosts>", "comma-separated hosts that bypass the proxy")
    .option("--azure-proxy-credentials-folder <dir>", "directory with the files username and password for the proxy")
    .option("--encryption-key-file <file>", "file with age keys: the first encrypts, and all can decrypt")
    .option("--result-file <file>", "file that receives the result (default: the container's termination message)")
    .allowExcessArguments(false)
    .addHelpText(
      "after",
      '\nWithout --s3-credentials-folder, the AWS default credential chain applies: a pod\'s role, a profile, or AWS_ACCESS_KEY_ID.\nThe last line of output is the result as JSON: {"ok":true,…} or {"ok":false,"error":{"code","message","retryable"}}.\nExit codes: 0 success; 1 failure that a retry may fix; 2 failure that needs manual intervention.',
    );
}

/** The default working directory of a backup's Job, which is an emptyDir or a scratch volume in its pod. */
export const WORK_FOLDER = "/tmp";

/**
 * The exit code that a shell reports for SIGTERM. A Job command can be interrupted at any time, because the next
 * attempt resumes or restarts its work.
 */
const EXIT_BY_SIGTERM = 143;

/** Runs the implementation of a Job command. Throws a `JobFailedError` if it returns a nonzero exit code. */
export async function runJobCommand<F extends StoreFlags>(
  implementation: (flags: F, environment: JobEnvironment) => Promise<number>,
  flags: F & { readonly resultFile?: string },
  { out }: Terminal,
): Promise<void> {
  setFlagsFromString(`--heap-growing-percent=${String(JOB_HEAP_GROWING_PERCENT)}`);
  const log = (line: string): void => out(`${line}\n`);
  process.once("SIGTERM", exitOnSigterm);
  try {
    const exitCode = await implementation(flags, {
      log,
      resultFile: flags.resultFile,
      progressPort: Number(process.env[PROGRESS_PORT_VARIABLE]) || undefined,
      podUid: process.env[POD_UID_VARIABLE],
      spaceLimitBytes: Number(process.env[SPACE_LIMIT_VARIABLE]) || undefined,
    });
    if (exitCode !== 0) throw new JobFailedError(exitCode);
  } finally {
    process.off("SIGTERM", exitOnSigterm);
  }
}

/** Exits explicitly, because SIGTERM has no default action for the first process of a container. */
function exitOnSigterm(): never {
  process.exit(EXIT_BY_SIGTERM);
}

/** Parses a flag whose value the operator has written as JSON. */
export function parseJson(text: string): unknown {
  return JSON.parse(text);
}
