import type { Figures } from "../production/driver.ts";
import type { Curve } from "./axis.ts";

/** What one axis has measured, as its JSON file holds it. */
export interface Results {
  readonly axis: string;
  readonly setup: Readonly<Record<string, string>>;
  readonly servers: readonly string[];
  readonly points: readonly number[];
  readonly samples: (Place & { readonly step: string; readonly figures: Figures })[];
  readonly failures: (Place & { readonly reason: string })[];
}

interface Place {
  readonly server: string;
  readonly point: number;
}

/** One value for each point, undefined where the server has none. */
export function curveValues(
  { points, samples }: Results,
  curve: Curve,
  server: string,
): readonly (number | undefined)[] {
  const own = samples.filter((sample) => sample.server === server && sample.step === curve.step);
  return points.map((point) => own.find((sample) => sample.point === point)?.figures[curve.figure] ?? undefined);
}
