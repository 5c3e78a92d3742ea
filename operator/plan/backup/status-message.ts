import { timestamp } from "../../types/condition.ts";

/** A status message is limited to 4096 characters. Logs and API server responses may be longer. */
const MESSAGE_MAX = 2000;
const START_TIME = /\bsince \d{4}-\d\d-\d\dT/;

/** Truncates a message so that it fits into a status field or a condition. */
export function truncateMessage(message: string): string {
  return message.length <= MESSAGE_MAX ? message : `${message.slice(0, MESSAGE_MAX)} …`;
}

/**
 * Appends "(since <timestamp>)" to a message, unless the message already says when the wait began. If the previous
 * message has the same text, its timestamp is kept.
 */
export function waitingSince(previous: string | undefined, message: string, nowMs: number): string {
  const text = truncateMessage(message);
  if (START_TIME.test(text)) return text;
  const prefix = `${text} (since `;
  return previous?.startsWith(prefix) ? previous : `${prefix}${timestamp(nowMs)})`;
}
