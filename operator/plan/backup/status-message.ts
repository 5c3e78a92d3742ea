import { timestamp } from "../../types/condition.ts";

/** A status message is limited to 4096 characters. Logs and API server responses may be longer. */
const MESSAGE_MAX = 2000;

/** Truncates a message so that it fits into a status field or a condition. */
export function truncateMessage(message: string): string {
  return message.length <= MESSAGE_MAX ? message : `${message.slice(0, MESSAGE_MAX)} …`;
}

/** Appends "(since <timestamp>)" to a message. While the message is unchanged, so is its timestamp. */
export function waitingSince(previous: string | undefined, message: string, nowMs: number): string {
  const prefix = `${truncateMessage(message)} (since `;
  return previous?.startsWith(prefix) ? previous : `${prefix}${timestamp(nowMs)})`;
}
