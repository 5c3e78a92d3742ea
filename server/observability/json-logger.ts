import { pino, type DestinationStream } from "pino";
import type { LogFields, Logger } from "../ports/logger.ts";
import { LogSampler } from "./log-sampler.ts";

/** Fields may quote a client. Errors have room for a stack. */
const MAX_FIELD_LENGTH = 1024;
const MAX_ERROR_FIELD_LENGTH = 8192;

/** Levels of etcd's --log-level that pino knows under the same or a near name. */
const PINO_LEVELS: Readonly<Record<string, string>> = { dpanic: "error", panic: "fatal" };

/** One JSON object a line with level, ts, caller and msg, as etcd's zap writes them; `caller` names the part that speaks. */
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

/** Our order of arguments over pino's. */
function createLogMethod(write: (fields: LogFields, message: string) => void, maxLength = MAX_FIELD_LENGTH) {
  const sampler = new LogSampler();
  return (message: string, fields: LogFields = {}): void => {
    if (sampler.admits(message, performance.now())) write(truncateFields(fields, maxLength), message);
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

/** zap's layout `2006-01-02T15:04:05.000000Z0700`, always in UTC. */
function timestamp(now: Date): string {
  return `${now.toISOString().slice(0, -1)}000Z`;
}
