/** The structured fields of a log line. Pass bigint IDs as hexadecimal strings. */
export type LogFields = Readonly<Record<string, unknown>>;

/** Structured logging. Messages and field names follow etcd's, because people search for them. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}
