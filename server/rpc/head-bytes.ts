import type { IncomingMessage } from "node:http";

/** What a name or a value takes besides its characters. */
const HEADER_TEXT_BYTES = 48;

/** The memory that the URL and the headers of a request take. */
export function headBytes({ url = "", rawHeaders }: Pick<IncomingMessage, "url" | "rawHeaders">): number {
  return rawHeaders.reduce((sum, text) => sum + text.length + HEADER_TEXT_BYTES, url.length);
}
