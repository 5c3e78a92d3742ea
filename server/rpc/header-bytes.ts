import type { IncomingMessage } from "node:http";

/** What a name or a value takes besides its characters. */
const STRING_OVERHEAD_BYTES = 48;

/** The memory that the URL and the headers of a request take. */
export function estimateHeaderBytes({ url = "", rawHeaders }: Pick<IncomingMessage, "url" | "rawHeaders">): number {
  return rawHeaders.reduce((sum, text) => sum + text.length + STRING_OVERHEAD_BYTES, url.length);
}
