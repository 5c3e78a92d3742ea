import type { DestinationStream } from "pino";
import { messageOf } from "../../base/message-of.ts";
import type { Config } from "../../config/config.ts";
import { JOURNAL_OUTPUT, type LogRotation } from "../../config/features/log-settings.ts";
import { RotatingLogFile } from "../../host/disk/rotating-log-file.ts";
import { JOURNAL_SOCKET, JournalStream } from "../../host/log/journal-stream.ts";
import { standardStream } from "../../host/log/standard-stream.ts";
import { jsonLogger } from "../../observability/json-logger.ts";
import { logDestination } from "../../observability/log-destination.ts";
import { LogQueue } from "../../observability/log-queue.ts";
import type { LogOutput } from "../../ports/log-output.ts";
import type { Logger } from "../../ports/logger.ts";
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
