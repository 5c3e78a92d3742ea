import { timestamp } from "../../types/condition.ts";

/** A status takes messages of 4096 characters; logs and answers of the API server may be longer. */
const MESSAGE_MAX = 2000;

/** Truncates a message so that it fits into a status field or a condition. */
export function truncateMessage(message: string): string {
  return message.length <= MESSAGE_MAX ? message : `${message.slice(0, MESSAGE_MAX)} …`;
}

/** A message with the moment since which it is true: that of the message before, as long as it says the same. */
export function waitingSince(previous: string | undefined, message: string, nowMs: number): string {
  const prefix = `${truncateMessage(message)} (since `;
  return previous?.startsWith(prefix) ? previous : `${prefix}${timestamp(nowMs)})`;
}
