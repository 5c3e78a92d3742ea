/** One measurement: the amount of work or time so far, and the measured value. */
export type Point = readonly [x: number, y: number];

/** How a series changes after its warm-up. */
export interface Trend {
  /** The change of the value for each unit of x. */
  readonly slope: number;
  /** The change that the slope amounts to between the first and the last point after the warm-up. */
  readonly growth: number;
  /** The median value after the warm-up. */
  readonly level: number;
}

/** The share of the points that a fit ignores, because caches fill and code is compiled at first. */
const WARM_UP_SHARE = 0.4;
const MIN_FITTED_POINTS = 4;

/**
 * Fits a line to the points after the warm-up. Its slope is the median of the slopes between all pairs of points (the
 * Theil-Sen estimator), so a few outliers do not move it. Throws if too few points remain.
 */
export function trendOf(points: readonly Point[]): Trend {
  const fitted = points.slice(Math.floor(points.length * WARM_UP_SHARE));
  const xs = fitted.map(([x]) => x);
  if (new Set(xs).size < MIN_FITTED_POINTS) throw new Error(`${String(points.length)} points are too few for a trend`);
  const slope = median(
    fitted.flatMap(([x1, y1]) => fitted.filter(([x2]) => x2 > x1).map(([x2, y2]) => (y2 - y1) / (x2 - x1))),
  );
  return { slope, growth: slope * (Math.max(...xs) - Math.min(...xs)), level: median(fitted.map(([, y]) => y)) };
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? NaN) + (sorted[sorted.length >> 1] ?? NaN)) / 2;
}
