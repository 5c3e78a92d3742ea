import type { Contender } from "../shared/contender.ts";
import type { Trial } from "./trial.ts";

/**
 * One measured value of one benchmark step, such as the p99 latency of puts. `figure` is the name of that value in the
 * step's results. A curve appears in the table, and also as a chart panel unless `isDetail` is set.
 */
export interface Curve {
  readonly step: string;
  readonly figure: string;
  readonly title: string;
  readonly isDetail?: boolean;
}

/**
 * A quantity that the benchmark increases, such as the number of keys, and the measurements taken along the way. Each
 * value of the quantity at which the benchmark measures is called a point.
 */
export interface Axis {
  readonly name: string;
  /** The unit of the points. */
  readonly unit: string;
  /** A description of the method, for the report. */
  readonly method: string;
  readonly defaultPoints: () => readonly number[];
  /** The smallest allowed point. If it is a fraction, points may be fractions too. */
  readonly minPoint: number;
  /** Whether the chart's x-axis is linear. By default it is logarithmic. */
  readonly isLinear?: boolean;
  readonly isKvorumOnly?: boolean;
  readonly curves: readonly Curve[];
  /** Estimates the peak disk space that a server uses up to a point. */
  readonly diskBytes: (point: number, server: Contender) => number;
  /** Fetches any additional programs before the run. */
  readonly prepare?: (server: Contender) => unknown;
  /**
   * Sets up the state shared by all points. Returns a function that grows this state from the previous point (initially
   * 0) and measures it.
   */
  readonly start: (trial: Trial) => Promise<(point: number, previous: number) => Promise<void>>;
}

/** Returns the curves for the rate, CPU time and tail latency of a step with many clients. */
export function loadCurves(step: string): readonly Curve[] {
  return [
    { step, figure: "warmPerSecond", title: "per second" },
    { step, figure: "cpuMicros", title: "server CPU, µs" },
    { step, figure: "p99Ms", title: "p99, ms", isDetail: true },
  ];
}

/** Returns the curve for the anonymous memory at the end of a step. */
export function memoryCurve(step: string): Curve {
  return { step, figure: "anonymousMib", title: "memory, MiB" };
}

/** Returns a copy of the curve that appears only in the table, and not in the chart. */
export function asDetail(curve: Curve): Curve {
  return { ...curve, isDetail: true };
}
