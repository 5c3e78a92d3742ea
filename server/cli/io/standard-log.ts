import type { DestinationStream } from "pino";
import { standardStream } from "../../observability/logs/standard-stream.ts";
import { LogQueue } from "../../observability/logs/log-queue.ts";
import type { Logger } from "../../lib/ports/logger.ts";

/** Creates a logger on standard error, which never waits for its reader. */
export function standardErrorLogger<L extends Pick<Logger, "error">>(create: (destination: DestinationStream) => L): L {
  return create(new LogQueue(standardStream("stderr"), create));
}

/** Returns a function that writes lines of plain text to a standard stream, and never waits for its reader. */
export function standardTextLog(name: "stdout" | "stderr"): (text: string) => void {
  let queue: LogQueue | undefined;
  return (text) => {
    queue ??= new LogQueue(standardStream(name), (destination) => ({
      error: (message, fields) => destination.write(`${message} ${JSON.stringify(fields)}\n`),
    }));
    queue.write(text);
  };
}
