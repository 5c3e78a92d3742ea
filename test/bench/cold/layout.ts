import type { TableLayout } from "../shared/table.ts";

export const FILL = "fill";
export const RANDOM_GET = "random get, 100 clients";
export const LIST = "namespace list";

/** The lowest ratios Kvorum ÷ etcd that meet the targets, by step and figure. */
const MIN_RATIOS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  [FILL]: { megabytesPerSecond: 1 },
  [RANDOM_GET]: { perSecond: 1.2 },
  [LIST]: { perSecond: 2 },
};

/** The rows and targets of the cold benchmark. */
export const COLD_LAYOUT: TableLayout = {
  heading: "Step",
  labels: {
    megabytesPerSecond: "MB of values per second",
    writtenPerByte: "bytes written per byte of value",
    diskMib: "disk afterwards, MiB",
    perSecond: "per second",
    p99Ms: "p99, ms",
    readKib: "KiB read from disk per operation",
    cpuMicros: "server CPU per operation, µs",
    seconds: "time, s",
    readMib: "MiB read from disk",
    anonymousMib: "anonymous memory afterwards, MiB",
  },
  target: (step, figure) => {
    const ratio = MIN_RATIOS[step]?.[figure];
    return ratio === undefined ? undefined : { bound: "at least", ratio };
  },
};
