import type { Contender } from "../production/contender.ts";
import type { Trial } from "./trial.ts";

/** One figure of one step: rows of the table, and a panel of the chart unless it is a detail. */
export interface Curve {
  readonly step: string;
  readonly figure: string;
  readonly title: string;
  readonly isDetail?: boolean;
}

/** One quantity that grows, and what is measured at each of its points. */
export interface Axis {
  readonly name: string;
  /** What a point counts. */
  readonly unit: string;
  /** The method, for the report. */
  readonly method: string;
  readonly defaultPoints: () => readonly number[];
  /** If this is a fraction, points may be fractions too. */
  readonly minPoint: number;
  readonly isLinear?: boolean;
  readonly isKvorumOnly?: boolean;
  readonly curves: readonly Curve[];
  /** An estimate of the most disk space that a server uses up to a point. */
  readonly diskBytes: (point: number, server: Contender) => number;
  /** Fetches other programs before the run. */
  readonly prepare?: (server: Contender) => unknown;
  /** Starts what the points share. Returns a function that grows it from the previous point, at first 0, and measures it. */
  readonly start: (trial: Trial) => Promise<(point: number, previous: number) => Promise<void>>;
}

/** The rate, the CPU time and the tail latency of a step with many clients. */
export function loadCurves(step: string): readonly Curve[] {
  return [
    { step, figure: "warmPerSecond", title: "per second" },
    { step, figure: "cpuMicros", title: "server CPU, µs" },
    { step, figure: "p99Ms", title: "p99, ms", isDetail: true },
  ];
}

/** The anonymous memory at the end of a step. */
export function memoryCurve(step: string): Curve {
  return { step, figure: "anonymousMib", title: "memory, MiB" };
}

/** Keeps a curve out of the chart. */
export function detail(curve: Curve): Curve {
  return { ...curve, isDetail: true };
}
