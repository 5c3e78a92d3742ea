import type { Logger } from "../../lib/ports/logger.ts";

/**
 * Writes a log line in the format of etcd's tools. It goes to standard error, because standard output is reserved for
 * results.
 */
export function toolLog(
  level: "info" | "warn" | "error",
  message: string,
  fields: Readonly<Record<string, unknown>>,
): void {
  const time = new Date().toISOString().replace(/\.\d+Z$/, "Z");
  process.stderr.write(`${time}\t${level}\t${message}\t${JSON.stringify(fields)}\n`);
}

/** A `Logger` that writes through `toolLog` and drops debug messages. */
export const toolLogger: Logger = {
  debug: () => undefined,
  info: (message, fields = {}) => toolLog("info", message, fields),
  warn: (message, fields = {}) => toolLog("warn", message, fields),
  error: (message, fields = {}) => toolLog("error", message, fields),
};
