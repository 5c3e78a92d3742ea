import type { IncomingMessage } from "node:http";

/** The memory overhead of a header name or value, in addition to its characters. */
const STRING_OVERHEAD_BYTES = 48;

/** Estimates the memory that a request's URL and headers use. */
export function estimateHeaderBytes({ url = "", rawHeaders }: Pick<IncomingMessage, "url" | "rawHeaders">): number {
  return rawHeaders.reduce((sum, text) => sum + text.length + STRING_OVERHEAD_BYTES, url.length);
}
