import { goDurationMs } from "../../../server/lib/base/go-duration.ts";
import type { Schema } from "./schema.ts";

/**
 * The pattern of an unsigned Go duration with the units ms, s, m and h, as metav1.Duration accepts it: `100ms`,
 * `1m30s`, `720h`.
 */
export const DURATION_PATTERN = "^([0-9]+([.][0-9]+)?(ms|s|m|h))+$";

/** The schema of a field that holds a duration. */
export const DURATION = {
  type: "string",
  maxLength: 32,
  "x-kubernetes-validations": [
    { rule: `self.matches('${DURATION_PATTERN}')`, message: "must be a duration such as 100ms, 30s, 5m or 720h" },
  ],
} as const satisfies Schema;

const DURATION_REGEXP = new RegExp(DURATION_PATTERN);

/**
 * Parses a duration into milliseconds. Returns undefined if the text is not a duration that matches `DURATION_PATTERN`.
 */
export function durationMs(text: string): number | undefined {
  return DURATION_REGEXP.test(text) ? goDurationMs(text) : undefined;
}
