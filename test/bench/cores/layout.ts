import type { TableLayout } from "../shared/table.ts";
import { EVENTS, GETS, LISTS, UPDATES } from "./cases.ts";

/** The cores that etcd should need to reach Kvorum's ceiling. */
const BREAK_EVEN_CORES: Readonly<Record<string, number>> = { [GETS]: 5.5, [UPDATES]: 2.3, [LISTS]: 2.2, [EVENTS]: 1.5 };

/** The rows and targets of the benchmark of cores. */
export const CORES_LAYOUT: TableLayout = {
  heading: "Workload",
  labels: {
    perCoreSecond: "operations per CPU second of Kvorum's main thread, and of etcd as a whole",
    mainMicros: "the same as CPU per operation, µs",
    ioMicros: "CPU per operation of the busiest I/O thread, µs",
    cpuMicros: "server CPU per operation, µs",
    perSecond: "per second on this machine",
    latencyMs: "mean latency, ms",
    anonymousMib: "anonymous memory afterwards, MiB",
  },
  target: (step, figure) => {
    const ratio = figure === "perCoreSecond" ? BREAK_EVEN_CORES[step] : undefined;
    return ratio === undefined ? undefined : { bound: "at least", ratio };
  },
};
