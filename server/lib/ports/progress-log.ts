import type { Logger } from "./logger.ts";

const LOG_INTERVAL_BYTES = 512 * 1024 * 1024;

/** Returns a function that adds up the bytes of a long task, and logs the total after every 512 MiB. */
export function progressLog(logger: Pick<Logger, "info">, message: string): (bytes: number) => void {
  let total = 0;
  return (bytes) => {
    const isDue = (total % LOG_INTERVAL_BYTES) + bytes >= LOG_INTERVAL_BYTES;
    total += bytes;
    if (isDue) logger.info(message, { "processed-bytes": total });
  };
}
