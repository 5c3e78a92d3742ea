import { cpuLabels } from "../shared/cpu-usage.ts";
import type { TableLayout } from "../shared/table.ts";

/** The step that covers all phases. */
export const TOTAL = "total";
/** The step that describes the traffic of all phases. */
export const MIX = "mix of calls";

/** The rows and the target of the control plane benchmark. */
export const CONTROL_PLANE_LAYOUT: TableLayout = {
  heading: "Phase",
  labels: {
    seconds: "duration, s",
    cpuSeconds: "CPU time of the store, s",
    ...cpuLabels("call"),
    anonymousMib: "anonymous memory of a member, median MiB",
    peakAnonymousMib: "anonymous memory of a member, peak MiB",
    endAnonymousMib: "anonymous memory of a member at the end, MiB",
    requests: "API server's store requests",
    requestErrors: "failed store requests",
    requestMeanMs: "store request, mean ms",
    requestP99Ms: "store request, estimated p99 ms",
    diskMib: "size of a member on disk, MiB",
    calls: "calls, without watches",
    txnPercent: "Txn, % of calls",
    rangePercent: "Range and RangeStream, % of calls",
    leaseGrantPercent: "LeaseGrant, % of calls",
    otherPercent: "other methods, % of calls",
    compactions: "compactions",
    updatePercent: "updates, % of writes",
    createPercent: "creates, % of writes",
    deletePercent: "deletes, % of writes",
    openWatchStreams: "watch streams at the end",
    watchRequests: "watch requests, including those for progress",
    watchResponses: "watch responses, including progress notifications",
    watchEvents: "watch events",
  },
  failureCounts: ["requestErrors"],
  // Only the total has this figure. A single phase varies too much to be judged.
  stableFigures: { cpuMicros: "cost" },
  target: (step, figure) => (step === TOTAL && figure === "cpuSeconds" ? { bound: "at most", ratio: 0.9 } : undefined),
};
