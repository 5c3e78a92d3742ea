import type { Command } from "commander";
import type { StoreFlags } from "../backup/open-store.ts";
import type { JobEnvironment } from "../backup/run-job.ts";
import { JobFailed } from "./job-failed.ts";
import type { Terminal } from "./terminal.ts";

/**
 * The flags that tell a command of a Job about its store, and where its result goes. The work itself is imported when it
 * runs: the operator, which is the same program, has no use for an S3 client and a database in its memory.
 */
export function addStoreFlags(command: Command): Command {
  return addPlaceFlags(command).requiredOption("--key <key>", "the snapshot's key within the store, below its prefix");
}

/** The same for a command that is about no certain snapshot. */
export function addPlaceFlags(command: Command): Command {
  return command
    .requiredOption("--store <url>", "the store: s3://bucket/prefix or file:///folder")
    .option("--s3-endpoint <url>", "URL of the S3 server; AWS when left out")
    .option("--s3-region <region>", "region of the bucket")
    .option("--s3-force-path-style", "put the bucket into the path of a URL, not into its host name")
    .option("--s3-ca-file <file>", "authority of the S3 server's certificate, if it is a private one")
    .option("--s3-credentials-folder <folder>", "where the files accessKeyId and secretAccessKey are")
    .option("--s3-sts-endpoint <url>", "server that gives keys for a token")
    .option("--s3-token-file <file>", "where that token is")
    .option("--s3-proxy <url>", "HTTP proxy for the S3 and STS servers")
    .option("--s3-no-proxy <hosts>", "hosts to reach without the proxy, with commas between")
    .option("--s3-proxy-credentials-folder <folder>", "where the proxy's files username and password are")
    .option("--encryption-key-file <file>", "keys as age-keygen writes them: the first one encrypts, all decrypt")
    .option(
      "--result-file <file>",
      "where the result goes besides the log (default: a container's termination message)",
    )
    .allowExcessArguments(false)
    .addHelpText(
      "after",
      `
Without --s3-credentials-folder the keys of a bucket are looked for as AWS' own tools do: a pod's role, a profile, AWS_ACCESS_KEY_ID.
The last line is the result as JSON: {"ok":true,…} or {"ok":false,"error":{"code","message","retryable"}}.
Exit codes: 0 done; 1 another try may help; 2 only a person can help.`,
    );
}

/** Where a backup's Job runs unless told otherwise: an emptyDir of its pod. */
export const WORK_FOLDER = "/tmp";

/** As a shell says it. All work can be ended at any moment: the next try goes on or begins anew. */
const EXIT_BY_SIGTERM = 143;

/** Runs the work of a command; what it does not come to is a JobFailed. */
export async function runWork<F extends StoreFlags>(
  work: (flags: F, environment: JobEnvironment) => Promise<number>,
  flags: F & { readonly resultFile?: string },
  { out }: Terminal,
): Promise<void> {
  const log = (line: string): void => out(`${line}\n`);
  process.once("SIGTERM", end);
  try {
    const exitCode = await work(flags, { log, resultFile: flags.resultFile });
    if (exitCode !== 0) throw new JobFailed(exitCode);
  } finally {
    process.off("SIGTERM", end);
  }
}

/** A container's first process is not ended by the signal itself. */
function end(): never {
  process.exit(EXIT_BY_SIGTERM);
}
