import { cpuLabels } from "../shared/cpu-usage.ts";
import type { TableLayout } from "../shared/table.ts";
import { stepName, type SteadyCase } from "./cases.ts";

/** The highest ratios Kvorum ÷ etcd that meet the common targets. */
const MAX_RATIOS: Readonly<Record<string, number>> = {
  updateMedianMs: 1,
  updateP99Ms: 1,
  watchMedianMs: 1,
  watchP99Ms: 1,
  cpuPercent: 0.9,
  writtenPerByte: 1,
  anonymousMib: 2,
};

/** The figures of the steady load with their labels, in the order of their table rows. */
export const STEADY_LABELS = {
  perSecond: "updates per second, reached",
  updateMedianMs: "update, median ms",
  updateP99Ms: "update, p99 ms",
  getMedianMs: "its get, median ms",
  writeMedianMs: "its write, median ms",
  writeP99Ms: "its write, p99 ms",
  watchMedianMs: "watch delay, median ms",
  watchP99Ms: "watch delay, p99 ms",
  listMedianMs: "namespace list, median ms",
  cpuPercent: "CPU of a member, % of a core",
  wakeUpsPerSecond: "wake-ups of a member per second",
  ...cpuLabels("update"),
  writtenPerByte: "bytes that a member writes per byte of value",
  diskReadMib: "read from the disk by a member, MiB",
  anonymousMib: "anonymous memory of a member, MiB",
  quietAnonymousMib: "the same after the quiet time, MiB",
  compactions: "compactions",
  startDelayMedianMs: "client's start delay, median ms",
  startDelayP99Ms: "client's start delay, p99 ms",
  roundTripMedianMs: "relay's round trip, median ms",
  roundTripP99Ms: "relay's round trip, p99 ms",
};

/** Returns the rows and targets of the steady benchmark. */
export function steadyLayout(cases: readonly SteadyCase[]): TableLayout {
  return {
    heading: "Case",
    labels: {
      ...STEADY_LABELS,
      progressPerSecond: "progress notifications per second",
      expiredEvents: "expired events",
    },
    stableFigures: {
      updateMedianMs: "cost",
      getMedianMs: "cost",
      writeMedianMs: "cost",
      watchMedianMs: "cost",
      listMedianMs: "cost",
      cpuPercent: "cost",
      wakeUpsPerSecond: "cost",
      anonymousMib: "cost",
    },
    limits: { quietAnonymousMib: { bound: "at most", ratio: 90 } },
    target: (step, figure) => {
      const { maxRatios, hasOnlyOwnTargets = false } = cases.find((each) => stepName(each) === step) ?? {};
      const ratio = maxRatios?.[figure] ?? (hasOnlyOwnTargets ? undefined : MAX_RATIOS[figure]);
      return ratio === undefined ? undefined : { bound: "at most", ratio };
    },
  };
}
