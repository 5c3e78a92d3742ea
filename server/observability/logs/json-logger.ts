import { pino, type DestinationStream } from "pino";
import type { LogFields, Logger } from "../../lib/ports/logger.ts";
import { LogSampler } from "./log-sampler.ts";

/**
 * Fields are truncated because they may contain client input. Error lines have a higher limit so that a stack trace
 * fits.
 */
const MAX_FIELD_LENGTH = 1024;
const MAX_ERROR_FIELD_LENGTH = 8192;

/** Maps the values of etcd's --log-level that pino lacks to pino's closest levels. */
const PINO_LEVELS: Readonly<Record<string, string>> = { dpanic: "error", panic: "fatal" };

/**
 * Creates a logger that writes one JSON object per line with level, ts, caller and msg, like etcd's zap logger.
 * `caller` names the component that logs.
 */
export function jsonLogger(destination: DestinationStream, level: string, caller = "kvorum/server"): Logger {
  const logger = pino(
    {
      level: PINO_LEVELS[level] ?? level,
      base: null,
      messageKey: "msg",
      timestamp: () => `,"ts":"${timestamp(new Date())}"`,
      formatters: { level: (label) => ({ level: label }) },
      mixin: () => ({ caller }),
    },
    destination,
  );
  return {
    debug: createLogMethod((fields, message) => logger.debug(fields, message)),
    info: createLogMethod((fields, message) => logger.info(fields, message)),
    warn: createLogMethod((fields, message) => logger.warn(fields, message)),
    error: createLogMethod((fields, message) => logger.error(fields, message), MAX_ERROR_FIELD_LENGTH),
  };
}

/** Adapts a pino method to the argument order of `Logger`, and adds sampling and field truncation. */
function createLogMethod(write: (fields: LogFields, message: string) => void, maxLength = MAX_FIELD_LENGTH) {
  const sampler = new LogSampler();
  return (message: string, fields: LogFields = {}): void => {
    if (sampler.shouldWrite(message, performance.now())) write(truncateFields(fields, maxLength), message);
  };
}

function truncateFields(fields: LogFields, maxLength: number): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === "string" && value.length > maxLength ? `${value.slice(0, maxLength)}…` : value,
    ]),
  );
}

/** Formats a time in zap's layout, `2006-01-02T15:04:05.000000Z0700`, always in UTC. */
function timestamp(now: Date): string {
  return `${now.toISOString().slice(0, -1)}000Z`;
}
