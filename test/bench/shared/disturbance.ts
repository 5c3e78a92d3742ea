/** The interference with one measurement. None of it is derived from the servers' results. */
export interface Disturbance {
  /** The time for which the hypervisor withheld the cores, as a percentage of all cores' time. */
  readonly stealPercent: number;
  /** The CPU time of other programs, as a percentage of all cores' time. */
  readonly otherCpuPercent: number;
  /** The longest delay of a timer while the harness was idle. */
  readonly stallMs: number;
  /** The median time of a fixed computation. It is undefined if the measurement was too short to have a stable median. */
  readonly probeMicros?: number | undefined;
}

/** A measurement of one server in one step. */
interface Observed {
  readonly server: string;
  readonly disturbance?: Disturbance | undefined;
}

/** A measurement is disturbed if it exceeds one of these. A busy virtual machine has some steal time in every run. */
const MAX_STEAL_PERCENT = 20;
const MAX_OTHER_CPU_PERCENT = 20;
const MAX_STALL_MS = 400;
/** How much slower the machine may be for one server than for another. A third could pass for a regression. */
const MAX_SLOWDOWN_PERCENT = 25;

/** A shorter measurement counts as this long, so that a daemon's brief work does not repeat a whole round. */
const MIN_WINDOW_SECONDS = 5;

const SIGNALS = [
  { key: "stealPercent", label: "steal time", unit: "%", max: MAX_STEAL_PERCENT },
  { key: "otherCpuPercent", label: "other programs' CPU", unit: "%", max: MAX_OTHER_CPU_PERCENT },
  { key: "stallMs", label: "longest stall", unit: " ms", max: MAX_STALL_MS },
] as const;

/** Converts CPU time into a percentage of all cores' time during a measurement. */
export function machinePercent(cpuSeconds: number, windowSeconds: number, cores: number): number {
  return (100 * Math.max(0, cpuSeconds)) / (Math.max(windowSeconds, MIN_WINDOW_SECONDS) * cores);
}

/** Describes each signal that exceeds its threshold. There is none if the measurement was undisturbed or unobserved. */
export function disturbanceReasons(disturbance: Disturbance | undefined): readonly string[] {
  if (!disturbance) return [];
  return SIGNALS.filter(({ key, max }) => disturbance[key] > max).map(
    ({ key, label, unit, max }) => `${label} ${disturbance[key].toFixed(1)}${unit}, above ${String(max)}${unit}`,
  );
}

/**
 * Names each server that had a much slower machine than another in a complete round. It compares the means over all
 * steps, because on a shared host hardly any round of many short steps has the same speed in each.
 */
export function slowdownReasons(round: readonly Observed[]): readonly string[] {
  const means = [...Map.groupBy(round, ({ server }) => server)].flatMap(([server, steps]) => {
    const times = probeTimes(steps.flatMap(({ disturbance }) => disturbance ?? []));
    return times.length > 0 ? [{ server, micros: times.reduce((sum, time) => sum + time) / times.length }] : [];
  });
  const fastest = Math.min(...means.map(({ micros }) => micros));
  return means.flatMap(({ server, micros }) => {
    const percent = 100 * (micros / fastest - 1);
    if (percent <= MAX_SLOWDOWN_PERCENT) return [];
    return `machine ${percent.toFixed(1)}% slower, above ${String(MAX_SLOWDOWN_PERCENT)}% (${server})`;
  });
}

/** Describes the highest value of each signal. */
export function describeDisturbances(disturbances: readonly Disturbance[]): string {
  const highest = SIGNALS.map(
    ({ key, label, unit }) => `${label} ${Math.max(...disturbances.map((each) => each[key])).toFixed(1)}${unit}`,
  );
  const times = probeTimes(disturbances);
  return [...highest, ...(times.length > 0 ? [`speed probe ${Math.max(...times).toFixed(0)} µs`] : [])].join(", ");
}

function probeTimes(disturbances: readonly Disturbance[]): readonly number[] {
  return disturbances.flatMap(({ probeMicros }) => probeMicros ?? []);
}
