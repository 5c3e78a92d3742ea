import type { TableLayout } from "../shared/table.ts";
import { STEADY_LABELS } from "../steady/layout.ts";
import { diskFigure, sampleSeconds } from "./disk-meter.ts";
import type { Options } from "./options.ts";

/** Returns the rows of the large benchmark and its targets, which are meant for 100 GB. */
export function largeLayout(options: Options): TableLayout {
  const diskLabels = sampleSeconds(options).map((time) => [diskFigure(time), `after ${String(time)} s, MiB`] as const);
  return {
    heading: "Step",
    labels: {
      seconds: "time, s",
      restartSeconds: "time until the first read, s",
      longestWaitMs: "writer's longest wait, ms",
      deletedRows: "deleted rows",
      storeMib: "database size in use afterwards, MiB",
      readMib: "MiB read from disk",
      writtenMib: "MiB written to disk",
      diskMib: "disk afterwards, MiB",
      ...STEADY_LABELS,
      largeUpdateMedianMs: "update of a large value, median ms",
      largeUpdateP99Ms: "update of a large value, p99 ms",
      peakMib: "peak anonymous memory, MiB",
      ...Object.fromEntries(diskLabels),
    },
    target: () => undefined,
    limits: { restartSeconds: { bound: "at most", ratio: 60 }, peakMib: { bound: "at most", ratio: 1536 } },
  };
}
