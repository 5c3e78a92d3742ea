import type { Logger } from "../../ports/logger.ts";

/** Writes a line to standard error in the form that etcd's tools log in; standard output is for results. */
export function toolLog(
  level: "info" | "warn" | "error",
  message: string,
  fields: Readonly<Record<string, unknown>>,
): void {
  const time = new Date().toISOString().replace(/\.\d+Z$/, "Z");
  process.stderr.write(`${time}\t${level}\t${message}\t${JSON.stringify(fields)}\n`);
}

/** The same for what wants a logger. */
export const toolLogger: Logger = {
  debug: () => undefined,
  info: (message, fields = {}) => toolLog("info", message, fields),
  warn: (message, fields = {}) => toolLog("warn", message, fields),
  error: (message, fields = {}) => toolLog("error", message, fields),
};
