import type { Figures } from "../shared/driver.ts";
import type { Curve } from "./axis.ts";

/**
 * The measurements of one axis, as stored in its JSON file. An axis is a quantity that the benchmark increases, and its
 * points are the values at which it measures.
 */
export interface Results {
  readonly axis: string;
  readonly setup: Readonly<Record<string, string>>;
  readonly servers: readonly string[];
  readonly points: readonly number[];
  readonly samples: (SampleKey & { readonly step: string; readonly figures: Figures })[];
  readonly failures: (SampleKey & { readonly reason: string })[];
}

interface SampleKey {
  readonly server: string;
  readonly point: number;
}

/** Returns one value for each point, or undefined where the server has no sample. */
export function curveValues(
  { points, samples }: Results,
  curve: Curve,
  server: string,
): readonly (number | undefined)[] {
  const matching = samples.filter((sample) => sample.server === server && sample.step === curve.step);
  return points.map((point) => matching.find((sample) => sample.point === point)?.figures[curve.figure] ?? undefined);
}
