import { pino, type DestinationStream, type Logger as Pino } from "pino";

/** The structured fields of a log line. Pass bigint IDs as hexadecimal strings. */
export type LogFields = Readonly<Record<string, unknown>>;

/** A structured logger. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** Returns a logger that adds these fields to every line. */
  with(fields: LogFields): Logger;
}

/** The minimum severity to log. */
export type LogLevel = "debug" | "info" | "warn" | "error";

/** The format of a log line: a JSON object for machines, or text for people. */
export type LogFormat = "json" | "text";

/** The options for creating a logger. */
export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: LogFormat;
  readonly destination: DestinationStream;
}

/**
 * Creates the operator's logger. If the `error` field is an Error, the logger writes its message and causes. At level
 * debug, it also writes the stack.
 */
export function operatorLogger({ level, format, destination }: LoggerOptions): Logger {
  const output = format === "json" ? destination : { write: (line: string) => destination.write(formatTextLine(line)) };
  const logger = pino(
    {
      level,
      base: null,
      messageKey: "msg",
      timestamp: () => `,"ts":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: (error: unknown) => errorText(error, level === "debug") },
    },
    output,
  );
  return wrap(logger);
}

/** Formats an error and its chain of causes as one string. */
export function errorText(error: unknown, includeStack = false): string {
  if (!(error instanceof Error)) return String(error);
  const text = includeStack ? (error.stack ?? error.message) : error.message;
  return error.cause === undefined ? text : `${text}: ${errorText(error.cause, includeStack)}`;
}

/** Adapts pino, which takes the fields before the message, to the `Logger` interface. */
function wrap(logger: Pino): Logger {
  return {
    debug: (message, fields = {}) => logger.debug(fields, message),
    info: (message, fields = {}) => logger.info(fields, message),
    warn: (message, fields = {}) => logger.warn(fields, message),
    error: (message, fields = {}) => logger.error(fields, message),
    with: (fields) => wrap(logger.child(fields)),
  };
}

/** Converts a JSON log line to text, such as `12:30:01.123 warn  message  key=value`. */
function formatTextLine(line: string): string {
  const { level, ts, msg, ...fields } = JSON.parse(line) as Record<string, unknown>;
  const pairs = Object.entries(fields).map(
    ([name, value]) => `${name}=${typeof value === "string" ? value : JSON.stringify(value)}`,
  );
  const time = String(ts).slice(11, 23);
  return [time, String(level).padEnd(5), [String(msg), ...pairs].join("  ")].join(" ") + "\n";
}
