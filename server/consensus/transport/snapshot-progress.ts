import type { Clock } from "../../lib/ports/clock.ts";
import type { Exchange } from "./http-exchange.ts";

/**
 * The sender of a snapshot sets this header to request progress reports. An etcd sender does not set it and receives no
 * reports.
 */
export const PROGRESS_HEADER = "x-kvorum-snapshot-progress";
const REPORT_INTERVAL_MS = 10_000;

/** Returns a function that reports an import's progress to the snapshot's sender, as a `102 Processing` response. */
export function snapshotProgress({ request, response }: Exchange, clock: Clock): () => void {
  let reportedAtMs = clock.monotonicMs();
  return () => {
    const nowMs = clock.monotonicMs();
    if (request.headers[PROGRESS_HEADER] === undefined || nowMs - reportedAtMs < REPORT_INTERVAL_MS) return;
    reportedAtMs = nowMs;
    response.writeProcessing();
  };
}
