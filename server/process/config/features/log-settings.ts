import { accepted, rejected } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";
import type { Settings } from "../settings.ts";

/** The log levels, in order of increasing severity. */
const LOG_LEVELS = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"] as const;

/** The level of a log line. */
export type LogLevel = (typeof LOG_LEVELS)[number];

/**
 * The log format. `json` writes one object per line. `console` writes the time, level, caller, message and JSON fields,
 * separated by tabs.
 */
export type LogFormat = "json" | "console";

/** When to rotate the log file, and how long to keep rotated files. */
export interface LogRotation {
  /** The file is rotated before it would exceed this size. */
  readonly maxBytes: number;
  /** The number of days to keep rotated files. 0 keeps them regardless of their age. */
  readonly maxAgeDays: number;
  /** The maximum number of rotated files to keep. 0 means no limit. */
  readonly maxBackups: number;
  /** Whether the timestamp in a rotated file's name is local time instead of UTC. */
  readonly isLocalTime: boolean;
  /** Whether rotated files are compressed with gzip. */
  readonly isCompressed: boolean;
}

const MEGABYTE = 1024 * 1024;
/** The size that lumberjack, etcd's log rotation library, uses if `maxsize` is 0. */
const DEFAULT_MAX_MEGABYTES = 100;
const STREAMS: readonly string[] = ["default", "stderr", "stdout"];
/** The output that stands for systemd's journal. */
export const JOURNAL_OUTPUT = "systemd/journal";
/** Matches an output that is a URL. Any other is a path, even with a colon or a percent sign. */
const URL_START = /^(?:file:|[a-z][a-z\d+.-]*:\/\/)/i;
const FILE_URL = /^file:(?:\/\/(?:localhost)?|(?!\/\/))(\/[^?#]*)$/i;

/** Returns the first error in the log outputs or log format, in etcd's wording, or undefined if they are valid. */
export function validateLogOutputs(settings: Settings): string | undefined {
  const outputs = settings.get("log-outputs");
  if (outputs.length > 1 && outputs.includes("default")) return `multi logoutput for "default" is not supported yet`;
  if (outputs.length > 1 && outputs.includes(JOURNAL_OUTPUT))
    return `running with ${JOURNAL_OUTPUT} but other '--log-outputs' values are configured: remove it or the others`;
  const invalid = outputs.find((output) => resolveOutput(output) === undefined);
  if (invalid !== undefined)
    return `invalid URL ${JSON.stringify(invalid)} in --log-outputs: use a path, or a URL such as file:///var/log/etcd.log without a host, query or fragment`;
  const files = outputs.filter((output) => !STREAMS.includes(output));
  if (settings.get("enable-log-rotation") && (files.length > 1 || (files.length === 0 && outputs.length <= 1))) {
    return "--log-outputs requires a single file path when --log-rotate-config-json is defined";
  }
  const format = settings.get("log-format");
  return ["", "json", "console"].includes(format)
    ? undefined
    : `unknown log format: ${format}, supported values json, console`;
}

/**
 * Parses --log-level, and returns undefined for an unknown level. Like etcd's logger, it ignores case and accepts
 * "warning" and the empty string.
 */
export function parseLogLevel(settings: Settings): LogLevel | undefined {
  const text = settings.get("log-level").toLowerCase() || "info";
  return text === "warning" ? "warn" : LOG_LEVELS.find((level) => level === text);
}

/** Returns the log outputs without duplicates. Each is `stderr`, `stdout`, `systemd/journal` or the path of a file. */
export function resolveLogOutputs(settings: Settings): readonly string[] {
  const outputs = settings.get("log-outputs");
  const effectiveOutputs = outputs.length === 0 ? ["default"] : outputs;
  return Object.freeze([...new Set(effectiveOutputs.flatMap((output) => resolveOutput(output) ?? []))]);
}

/** Replaces `default` with its stream, and a file's URL with its path. Returns undefined for any other URL, as zap does. */
function resolveOutput(output: string): string | undefined {
  if (output === "default") return "stderr";
  if (!URL_START.test(output)) return output;
  const path = FILE_URL.exec(output)?.[1];
  try {
    return path && decodeURIComponent(path);
  } catch {
    return undefined;
  }
}

/**
 * Parses the log rotation settings. The value is undefined if rotation is disabled. As in Go, the JSON keys are
 * case-insensitive.
 */
export function parseLogRotation(settings: Settings): Parsed<LogRotation | undefined> {
  if (!settings.get("enable-log-rotation")) return accepted(undefined);
  const text = settings.get("log-rotation-config-json");
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    return rejected(`improperly formatted log rotation config: ${(error as Error).message}`);
  }
  if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) {
    return rejected(`invalid log rotation config: ${text} is not an object`);
  }
  const fields = new Map(Object.entries(parsed).map(([key, value]) => [key.toLowerCase(), value as unknown]));
  const invalidField = [...fields].find(
    ([key, value]) =>
      key in ROTATION_FIELD_KINDS && !isOfKind(ROTATION_FIELD_KINDS[key as keyof typeof ROTATION_FIELD_KINDS], value),
  );
  if (invalidField !== undefined) {
    return rejected(`invalid log rotation config: ${invalidField[0]} cannot be ${JSON.stringify(invalidField[1])}`);
  }
  const count = (key: string): number => (fields.get(key) as number | undefined) ?? 0;
  return accepted({
    maxBytes: (count("maxsize") || DEFAULT_MAX_MEGABYTES) * MEGABYTE,
    maxAgeDays: count("maxage"),
    maxBackups: count("maxbackups"),
    isLocalTime: fields.get("localtime") === true,
    isCompressed: fields.get("compress") === true,
  });
}

const ROTATION_FIELD_KINDS = {
  maxsize: "count",
  maxage: "count",
  maxbackups: "count",
  localtime: "bool",
  compress: "bool",
} as const;

function isOfKind(kind: "count" | "bool", value: unknown): boolean {
  return kind === "bool" ? typeof value === "boolean" : Number.isSafeInteger(value) && (value as number) >= 0;
}
