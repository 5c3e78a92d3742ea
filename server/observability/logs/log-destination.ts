import type { DestinationStream } from "pino";

/** The fields that have their own column in a console line. */
interface LogLine extends Readonly<Record<string, unknown>> {
  readonly level: string;
  readonly ts: string;
  readonly caller: string;
  readonly msg: string;
}

/** The priorities of syslog, by level. */
const PRIORITIES: Readonly<Record<string, string>> = { error: "<3>", warn: "<4>", info: "<6>", debug: "<7>" };

/**
 * Creates a destination that writes each log line to all outputs in the given format. With `hasPriority`, a line begins
 * with its priority, as systemd's journal expects.
 */
export function logDestination(
  outputs: readonly DestinationStream[],
  format: "json" | "console",
  { hasPriority = false } = {},
): DestinationStream {
  return {
    write(json) {
      const priority = hasPriority ? (PRIORITIES[(JSON.parse(json) as LogLine).level] ?? "") : "";
      const line = priority + (format === "console" ? consoleLine(json) : json);
      for (const output of outputs) output.write(line);
    },
  };
}

/**
 * Converts a JSON log line to the human-readable format of zap's console encoder: tab-separated columns, followed by the
 * other fields as JSON.
 */
function consoleLine(json: string): string {
  const { level, ts, caller, msg, ...fields } = JSON.parse(json) as LogLine;
  const rest = Object.keys(fields).length === 0 ? [] : [formatSpacedJson(fields)];
  return `${[ts, level, caller, msg, ...rest].join("\t")}\n`;
}

/** Formats a value as one line of JSON, with a space after every colon and comma. */
function formatSpacedJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatSpacedJson).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  return `{${Object.entries(value)
    .map(([key, inner]) => `${JSON.stringify(key)}: ${formatSpacedJson(inner)}`)
    .join(", ")}}`;
}
