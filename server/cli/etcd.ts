import { readFileSync } from "node:fs";
import { KVORUM_VERSION } from "../lib/base/versions.ts";
import type { Config } from "../process/config/config.ts";
import { fileText } from "../process/config/sources/file-text.ts";
import { helpText, USAGE } from "../process/config/flags/help.ts";
import { jsonLogger } from "../observability/logs/json-logger.ts";
import type { Logger } from "../lib/ports/logger.ts";
import { runDataDirCheck } from "./check-data-dir.ts";
import { CommandError } from "./command-error.ts";
import { createMemberLogger } from "./io/member-logger.ts";
import { standardErrorLogger } from "./io/standard-log.ts";
import { loadMemberConfig } from "./load-member-config.ts";
import { handleFailures } from "../process/lifecycle/fatal.ts";
import { serve } from "../process/lifecycle/serve.ts";

/** Runs the `etcd` command, with etcd's flags and exit codes. */
export async function etcdMain(args: readonly string[]): Promise<void> {
  const loaded = await loadMemberConfig({ args, env: process.env, readFile: (path) => fileText(readFileSync(path)) });
  switch (loaded.kind) {
    case "help":
      process.stdout.write(helpText());
      return;
    case "version":
      // These are the four lines that etcd prints. Tools parse the first one.
      process.stdout.write(
        `etcd Version: ${loaded.version}\nGit SHA: kvorum-${KVORUM_VERSION}\nGo Version: none (Node.js ${process.version})\n` +
          `Go OS/Arch: ${process.platform}/${process.arch === "x64" ? "amd64" : process.arch}\n`,
      );
      return;
    case "refused":
      reportStartupError(loaded.message, loaded.exitCode);
      return;
    case "run": {
      const { config, warnings, dataDirError } = loaded;
      if (config.checksDataDir) return runDataDirCheck(loaded);
      const logger = tryCreateLogger(config);
      if (!logger) return;
      for (const { message, fields } of warnings) logger.warn(message, fields);
      if (dataDirError) handleFailures(logger).onFatal(dataDirError);
      else await serve(config, logger);
    }
  }
}

/** Creates the logger. If the log cannot be written, reports the error and returns undefined. */
function tryCreateLogger(config: Config): Logger | undefined {
  try {
    return createMemberLogger(config);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    reportStartupError(error.message, 1);
    return undefined;
  }
}

/** Prints a usage error as plain text, or logs an invalid configuration as JSON. Then sets the exit code. */
function reportStartupError(message: string, exitCode: number): void {
  if (exitCode === 2) process.stderr.write(`${message}\n${USAGE}`);
  else standardErrorLogger((output) => jsonLogger(output, "info")).error("failed to verify flags", { error: message });
  process.exitCode = exitCode;
}
