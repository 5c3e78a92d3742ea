import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Outcome } from "./step-results.ts";

/** The duration of each step, or `STEP/PART`, that has been measured. */
export type MeasuredSeconds = Readonly<Record<string, number>>;

/** The file that `tools/verify/save-durations.ts` writes. */
export const MEASURED_SECONDS_FILE: string = join(import.meta.dirname, "measured-seconds.json");

/** Reads the durations that the repository has. */
export function readMeasuredSeconds(): MeasuredSeconds {
  return JSON.parse(readFileSync(MEASURED_SECONDS_FILE, "utf8")) as MeasuredSeconds;
}

/**
 * Returns the durations of the known names, each replaced by its longest pass among the outcomes. A failed run does not
 * count, because it may have ended early.
 */
export function withOutcomes(
  saved: MeasuredSeconds,
  outcomes: readonly Outcome[],
  names: readonly string[],
): MeasuredSeconds {
  const rows = names.toSorted().flatMap((name) => {
    const passes = outcomes.filter((outcome) => outcome.name === name && outcome.failed === 0);
    const seconds = passes.length > 0 ? Math.max(...passes.map((pass) => pass.seconds)) : saved[name];
    return seconds === undefined ? [] : [[name, seconds] as const];
  });
  return Object.fromEntries(rows);
}
