import { pino, type DestinationStream } from "pino";

/** The maximum number of characters that are buffered while the stream cannot be written. Further lines are dropped. */
const MAX_BUFFERED_LENGTH = 1024 * 1024;

/**
 * Returns a destination for standard error or standard output. It writes synchronously, so that the line that explains
 * an exit is not lost.
 */
export function standardStream(name: "stderr" | "stdout"): DestinationStream {
  const stream = pino.destination({ fd: name === "stderr" ? 2 : 1, sync: true, maxLength: MAX_BUFFERED_LENGTH });
  // A full disk or a closed pipe must not crash the process.
  stream.on("error", () => undefined);
  return stream;
}
