import type { Figures } from "../shared/driver.ts";
import { parseCounters, percentOf, sumOf, sumsBy, type Counters } from "./counters.ts";

const STARTED = "grpc_server_started_total";
const HANDLED = "grpc_server_handled_total";
const RECEIVED = "grpc_server_msg_received_total";
const SENT = "grpc_server_msg_sent_total";
const EVENTS = "etcd_debugging_mvcc_events_total";
const WATCH = { grpc_method: "Watch" };

/** Returns what a member's metrics page says about the calls that it has received. */
export function parseStoreCalls(page: string): Counters {
  return parseCounters(page, [STARTED, HANDLED, RECEIVED, SENT, EVENTS]);
}

/** Returns the number of calls that are not watch streams. */
export function callCount(counters: Counters): number {
  return sumOf(counters, STARTED) - sumOf(counters, STARTED, WATCH);
}

/** Returns the share of each method among the calls, and the traffic of the watch streams. */
export function callMix(counters: Counters): Figures {
  const started = (method: string): number => sumOf(counters, STARTED, { grpc_method: method });
  const calls = callCount(counters);
  const [txns, ranges, grants] = [started("Txn"), started("Range") + started("RangeStream"), started("LeaseGrant")];
  return {
    calls,
    txnPercent: percentOf(txns, calls),
    rangePercent: percentOf(ranges, calls),
    leaseGrantPercent: percentOf(grants, calls),
    otherPercent: percentOf(calls - txns - ranges - grants, calls),
    compactions: started("Compact"),
    openWatchStreams: started("Watch") - sumOf(counters, HANDLED, WATCH),
    watchRequests: sumOf(counters, RECEIVED, WATCH),
    watchResponses: sumOf(counters, SENT, WATCH),
    watchEvents: sumOf(counters, EVENTS),
  };
}

/** Describes the calls that ended with an error. An API server that stops cancels its calls and breaks its watch streams. */
export function failedCalls(counters: Counters): readonly string[] {
  const failures = sumsBy(counters, HANDLED, ({ grpc_method: method = "", grpc_code: code = "" }) => {
    const isExpected = code === "OK" || code === "Canceled" || (method === "Watch" && code === "Unavailable");
    return isExpected ? undefined : `${method} with ${code}`;
  });
  return [...failures].filter(([, count]) => count > 0).map(([call, count]) => `${call}: ${String(count)}`);
}
