/** The interference with one measurement. None of it is derived from the servers' results. */
export interface Disturbance {
  /** The time for which the hypervisor withheld the cores, as a percentage of all cores' time. */
  readonly stealPercent: number;
  /** The CPU time of other programs, as a percentage of all cores' time. */
  readonly otherCpuPercent: number;
  /** The longest delay of a timer while the harness was idle. */
  readonly stallMs: number;
  /** The mean time of a fixed computation. It is undefined if the measurement was too short to have a stable mean. */
  readonly probeMicros?: number | undefined;
}

/** A measurement of one server in one step. */
interface Observed {
  readonly step: string;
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

/** Describes each signal that exceeds its threshold in the measurements of one round. */
export function disturbanceReasons(round: readonly Observed[]): readonly string[] {
  return round.flatMap(({ step, server, disturbance }) => {
    if (!disturbance) return [];
    const exceeded = SIGNALS.filter(({ key, max }) => disturbance[key] > max).map(
      ({ key, label, unit, max }) => `${label} ${disturbance[key].toFixed(1)}${unit}, above ${String(max)}${unit}`,
    );
    const sameStep = round.filter((each) => each.step === step);
    const fastest = Math.min(...sameStep.map((each) => each.disturbance?.probeMicros ?? Infinity));
    const slowdown = 100 * ((disturbance.probeMicros ?? 0) / fastest - 1);
    if (slowdown > MAX_SLOWDOWN_PERCENT)
      exceeded.push(`machine ${slowdown.toFixed(1)}% slower, above ${String(MAX_SLOWDOWN_PERCENT)}%`);
    return exceeded.map((reason) => `${reason} (${step}, ${server})`);
  });
}

/** Describes the highest value of each signal. */
export function describeDisturbances(disturbances: readonly Disturbance[]): string {
  const highest = SIGNALS.map(
    ({ key, label, unit }) => `${label} ${Math.max(...disturbances.map((each) => each[key])).toFixed(1)}${unit}`,
  );
  const times = disturbances.flatMap(({ probeMicros }) => probeMicros ?? []);
  return [...highest, ...(times.length > 0 ? [`speed probe ${Math.max(...times).toFixed(0)} µs`] : [])].join(", ");
}
