import type { DestinationStream } from "pino";
import { messageOf } from "../../lib/base/message-of.ts";
import type { Config } from "../../process/config/config.ts";
import { JOURNAL_OUTPUT, type LogRotation } from "../../process/config/features/log-settings.ts";
import { RotatingLogFile } from "../../observability/logs/rotating-log-file.ts";
import { JOURNAL_SOCKET, JournalStream } from "../../observability/logs/journal-stream.ts";
import { standardStream } from "../../observability/logs/standard-stream.ts";
import { jsonLogger } from "../../observability/logs/json-logger.ts";
import { logDestination } from "../../observability/logs/log-destination.ts";
import { LogQueue } from "../../observability/logs/log-queue.ts";
import type { LogOutput } from "../../lib/ports/log-output.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { CommandError } from "../command-error.ts";

/** Creates a member's logger from its configuration. If an output cannot be opened, throws an error that names it. */
export function createMemberLogger({
  logLevel,
  logFormat,
  logOutputs,
  logRotation,
}: Pick<Config, "logLevel" | "logFormat" | "logOutputs" | "logRotation">): Logger {
  const hasPriority = logOutputs.includes(JOURNAL_OUTPUT);
  const loggerOn = (...outputs: DestinationStream[]): Logger =>
    jsonLogger(logDestination(outputs, logFormat, { hasPriority }), logLevel);
  return loggerOn(...logOutputs.map((output) => new LogQueue(openOutput(output, logRotation), loggerOn)));
}

function openOutput(output: string, rotation: LogRotation | undefined): LogOutput {
  if (output === "stderr" || output === "stdout") return standardStream(output);
  try {
    return output === JOURNAL_OUTPUT ? new JournalStream() : new RotatingLogFile(output, rotation);
  } catch (error) {
    throw new CommandError(
      output === JOURNAL_OUTPUT
        ? `can't find journal: cannot connect to ${JOURNAL_SOCKET}; start systemd-journald, or set --log-outputs=stderr`
        : `cannot write the log file ${output} of --log-outputs: ${messageOf(error)}`,
      undefined,
      { cause: error },
    );
  }
}
