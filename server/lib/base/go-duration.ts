const MS_PER_UNIT: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

const DURATION_PATTERN = /^([+-]?)((?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+)$/;
const PART_PATTERN = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h)/gy;

/**
 * Parses the syntax of Go's `time.ParseDuration` into milliseconds, without a range check. Returns undefined if the
 * text is malformed.
 */
export function goDurationMs(text: string): number | undefined {
  if (/^[+-]?0$/.test(text)) return 0;
  const match = DURATION_PATTERN.exec(text);
  if (match === null) return undefined;
  const [, sign, parts = ""] = match;
  let total = 0;
  for (const [, amount = "", unit = ""] of parts.matchAll(PART_PATTERN))
    total += Number(amount) * (MS_PER_UNIT[unit] ?? 0);
  return sign === "-" ? -total : total;
}

/** Formats a duration that is not negative as Go does, such as `100ms` or `1m30.5s`, rounded to microseconds. */
export function goDurationText(durationMs: number): string {
  const micros = Math.round(durationMs * 1000);
  if (micros === 0) return "0s";
  if (micros < 1e6) return micros < 1000 ? `${micros}µs` : `${micros / 1000}ms`;
  const [hours, minutes] = [Math.floor(micros / 3.6e9), Math.floor(micros / 6e7)];
  return `${hours > 0 ? `${hours}h` : ""}${minutes > 0 ? `${minutes % 60}m` : ""}${(micros % 6e7) / 1e6}s`;
}
