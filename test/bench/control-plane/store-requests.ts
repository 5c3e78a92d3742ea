import type { Figures } from "../shared/driver.ts";
import { parseCounters, percentOf, sumOf, sumsBy, type Counters } from "./counters.ts";

const REQUESTS = "etcd_requests_total";
const ERRORS = "etcd_request_errors_total";
const DURATION = "etcd_request_duration_seconds";

/** Returns what the API server's metrics page says about its requests to the store. */
export function parseStoreRequests(page: string): Counters {
  return parseCounters(page, [REQUESTS, ERRORS, DURATION]);
}

/** Returns the number and the latency of the requests. Without requests, the latencies are 0. */
export function requestFigures(counters: Counters): Figures {
  const timed = sumOf(counters, `${DURATION}_count`);
  return {
    requests: sumOf(counters, REQUESTS),
    requestErrors: sumOf(counters, ERRORS),
    requestMeanMs: timed === 0 ? 0 : (1000 * sumOf(counters, `${DURATION}_sum`)) / timed,
    requestP99Ms: timed === 0 ? 0 : 1000 * secondsAtRank(counters, 0.99 * timed),
  };
}

/** Returns the share of each kind of write. The store cannot tell, because it receives each as a Txn. */
export function writeMix(counters: Counters): Figures {
  const count = (operation: string): number => sumOf(counters, REQUESTS, { operation });
  const writes = count("update") + count("create") + count("delete");
  return {
    updatePercent: percentOf(count("update"), writes),
    createPercent: percentOf(count("create"), writes),
    deletePercent: percentOf(count("delete"), writes),
  };
}

/** Describes the failed requests by their operation and resource. */
export function failedRequests(counters: Counters): readonly string[] {
  const errors = sumsBy(
    counters,
    ERRORS,
    ({ operation = "", resource, type = "" }) => `${operation} of ${resource ?? type}`,
  );
  return [...errors].filter(([, count]) => count > 0).map(([request, count]) => `${request}: ${String(count)}`);
}

/** Interpolates within the bucket that holds the rank. Above the last finite bound, it returns that bound. */
function secondsAtRank(counters: Counters, rank: number): number {
  const buckets = Array.from(
    sumsBy(counters, `${DURATION}_bucket`, ({ le }) => le),
    ([le, count]) => ({ seconds: Number(le), count }),
  )
    .filter(({ seconds }) => Number.isFinite(seconds))
    .toSorted((a, b) => a.seconds - b.seconds);
  let lower = { seconds: 0, count: 0 };
  for (const upper of buckets) {
    if (upper.count >= rank)
      return lower.seconds + ((upper.seconds - lower.seconds) * (rank - lower.count)) / (upper.count - lower.count);
    lower = upper;
  }
  return lower.seconds;
}
