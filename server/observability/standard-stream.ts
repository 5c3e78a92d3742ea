import { pino, type DestinationStream } from "pino";

/** What waits while nobody takes it, in characters; lines beyond are lost. */
const MAX_BUFFERED_LENGTH = 1024 * 1024;

/** Standard error or output, written synchronously: a line that explains an exit must not be lost in it. */
export function standardStream(name: "stderr" | "stdout"): DestinationStream {
  const stream = pino.destination({ fd: name === "stderr" ? 2 : 1, sync: true, maxLength: MAX_BUFFERED_LENGTH });
  // A full disk beneath it, or a reader who has gone, is no reason to end.
  stream.on("error", () => undefined);
  return stream;
}
