import { nodeClock } from "../../../lib/system/node-clock.ts";
import type { Logger } from "../../../lib/ports/logger.ts";

const REPORT_INTERVAL_MS = 2000;

/** Returns a function that logs the progress of a conversion every few seconds, and then calls `onReported`. */
export function conversionProgress(
  logger: Logger,
  onReported?: () => void,
  work: "conversion" | "migration" = "conversion",
): (bytes: number, databaseBytes: number) => void {
  let reportedMs = -Infinity;
  return (bytes, databaseBytes) => {
    if (nodeClock.monotonicMs() - reportedMs < REPORT_INTERVAL_MS) return;
    reportedMs = nodeClock.monotonicMs();
    logger.info(`${work} in progress`, { "processed-bytes": bytes, "database-size-bytes": databaseBytes });
    onReported?.();
  };
}
