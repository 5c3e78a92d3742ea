import { messageOf } from "../../base/message-of.ts";
import type { Config } from "../../config/config.ts";
import { RotatingLogFile } from "../../host/disk/rotating-log-file.ts";
import { jsonLogger } from "../../observability/json-logger.ts";
import { logDestination } from "../../observability/log-destination.ts";
import { standardStream } from "../../observability/standard-stream.ts";
import type { Logger } from "../../ports/logger.ts";
import { CommandError } from "../command-error.ts";

/**
 * Creates a member's logger from its configuration. If a log file cannot be written, throws an error that names the
 * file.
 */
export function createMemberLogger({
  logLevel,
  logFormat,
  logOutputs,
  logRotation,
}: Pick<Config, "logLevel" | "logFormat" | "logOutputs" | "logRotation">): Logger {
  const outputs = logOutputs.map((output) => {
    if (output === "stderr" || output === "stdout") return standardStream(output);
    try {
      return new RotatingLogFile(output, logRotation);
    } catch (error) {
      const reason = messageOf(error);
      throw new CommandError(`cannot write the log file ${output} of --log-outputs: ${reason}`);
    }
  });
  return jsonLogger(logDestination(outputs, logFormat), logLevel);
}
