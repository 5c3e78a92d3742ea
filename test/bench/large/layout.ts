import type { TableLayout } from "../shared/table.ts";
import { STEADY_LABELS } from "../steady/layout.ts";
import { diskFigure, sampleSeconds } from "./disk-meter.ts";
import type { Options } from "./options.ts";

/** Returns the rows of the large benchmark, which has no targets. */
export function largeLayout(options: Options): TableLayout {
  const diskLabels = sampleSeconds(options).map((time) => [diskFigure(time), `after ${String(time)} s, MiB`] as const);
  return {
    heading: "Step",
    labels: {
      seconds: "time, s",
      rows: "rows up to the compacted revision",
      deletedRows: "deleted rows",
      storeMib: "database size in use afterwards, MiB",
      rowMicros: "time per row, µs",
      cpuSeconds: "server CPU, s",
      readMib: "MiB read from disk",
      diskMib: "disk afterwards, MiB",
      ...STEADY_LABELS,
      largeUpdateMedianMs: "update of a large value, median ms",
      largeUpdateP99Ms: "update of a large value, p99 ms",
      peakMib: "peak anonymous memory, MiB",
      ...Object.fromEntries(diskLabels),
    },
    target: () => undefined,
  };
}
