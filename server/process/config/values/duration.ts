import { goDurationMs } from "../../../lib/base/go-duration.ts";
import { accepted, rejected } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";

/** The upper limit of a duration, because Go stores durations as signed 64-bit counts of nanoseconds. */
const MAX_DURATION_MS = 2 ** 63 / 1e6;

/** Parses a duration in Go's syntax (`1m30s`, `100ms`, `1.5h`, `0`) and returns milliseconds. */
export function parseDuration(text: string): Parsed<number> {
  const ms = goDurationMs(text);
  return ms === undefined || Math.abs(ms) >= MAX_DURATION_MS ? rejected("parse error") : accepted(ms);
}
