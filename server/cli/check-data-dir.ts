import { ExplainedError } from "../lib/base/explained-error.ts";
import { checkDataDir } from "../process/lifecycle/conversion/check-data-dir.ts";
import type { Logger } from "../lib/ports/logger.ts";
import type { MemberConfig } from "./load-member-config.ts";

/** The check has no log, because the configured one may be a file of the running member. */
const NO_LOG: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** Runs `etcd --check-data-dir`. It prints the report, and sets the exit code to 1 if a start would be refused. */
export async function runDataDirCheck({ config, warnings, dataDirError }: MemberConfig): Promise<void> {
  for (const { message } of warnings) process.stdout.write(`warning: ${message}\n`);
  try {
    if (dataDirError) throw dataDirError;
    for await (const line of checkDataDir(config, NO_LOG)) process.stdout.write(`${line}\n`);
  } catch (error) {
    if (!(error instanceof ExplainedError)) throw error;
    process.stderr.write(`Error: ${error.message}\n`);
    process.exitCode = 1;
  }
}
