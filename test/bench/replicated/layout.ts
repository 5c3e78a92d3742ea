import { cpuLabels } from "../shared/cpu-usage.ts";
import type { TableLayout } from "../shared/table.ts";

/** The rows and targets of the replicated benchmark. */
export const REPLICATED_LAYOUT: TableLayout = {
  heading: "Step",
  labels: {
    megabytesPerSecond: "MB of values per second",
    seconds: "time, s",
    fileGb: "file, GB",
    peakMib: "peak anonymous memory, MiB",
    leaderPeakMib: "the leader's peak anonymous memory, MiB",
    longestWaitMs: "writer's longest wait, ms",
    receivedMib: "MiB received to catch up",
    receivedPerMissed: "bytes received per byte missed",
    awayMedianMs: "put during the absence, median ms",
    awayP99Ms: "put during the absence, p99 ms",
    putMedianMs: "put after the return, median ms",
    putP99Ms: "put after the return, p99 ms",
    perSecond: "per second",
    beforePerSecond: "per second before the compaction",
    compactingPerSecond: "per second during the compaction",
    compactingShare: "the rate during it ÷ the rate before it",
    compactionSeconds: "the compaction, s",
    ...cpuLabels("update"),
    watcherLagMs: "the watchers' lag at the end, ms",
    readMib: "MiB read from disk",
    writtenMib: "MiB written to disk",
  },
  target: (_, figure) => {
    if (figure === "seconds") return { bound: "at most", ratio: 0.7 };
    return figure === "perSecond" ? { bound: "at least", ratio: 1.5 } : undefined;
  },
  limits: {
    receivedPerMissed: { bound: "at most", ratio: 1.2 },
    compactingShare: { bound: "at least", ratio: 0.9 },
  },
  stableFigures: { seconds: "cost", perSecond: "rate" },
};
