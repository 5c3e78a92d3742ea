import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The duration of each step, or `STEP/PART`, that has been measured. */
export type MeasuredSeconds = Readonly<Record<string, number>>;

/** Reads the durations. A person copies them into that file from `npm run verify -- --status`. */
export function readMeasuredSeconds(): MeasuredSeconds {
  return JSON.parse(readFileSync(join(import.meta.dirname, "measured-seconds.json"), "utf8")) as MeasuredSeconds;
}
