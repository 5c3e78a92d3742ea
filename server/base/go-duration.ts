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
