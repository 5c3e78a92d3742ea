import type { DestinationStream } from "pino";

/** The fields that have their own column in a console line. */
interface LogLine extends Readonly<Record<string, unknown>> {
  readonly level: string;
  readonly ts: string;
  readonly caller: string;
  readonly msg: string;
}

/** Creates a destination that writes each log line to all outputs in the given format. */
export function logDestination(outputs: readonly DestinationStream[], format: "json" | "console"): DestinationStream {
  const all: DestinationStream = {
    write(line) {
      for (const output of outputs) output.write(line);
    },
  };
  return format === "console" ? consoleLines(all) : all;
}

/**
 * Converts JSON log lines to the human-readable format of zap's console encoder: tab-separated columns, followed by the
 * other fields as JSON.
 */
function consoleLines(destination: DestinationStream): DestinationStream {
  return {
    write(json) {
      const { level, ts, caller, msg, ...fields } = JSON.parse(json) as LogLine;
      const rest = Object.keys(fields).length === 0 ? [] : [formatSpacedJson(fields)];
      destination.write(`${[ts, level, caller, msg, ...rest].join("\t")}\n`);
    },
  };
}

/** Formats a value as one line of JSON, with a space after every colon and comma. */
function formatSpacedJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatSpacedJson).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  return `{${Object.entries(value)
    .map(([key, inner]) => `${JSON.stringify(key)}: ${formatSpacedJson(inner)}`)
    .join(", ")}}`;
}
