import { KubeError } from "./kube-error.ts";

/** The maximum length of a line. The API server stores objects of at most 3 MiB. */
export const LINE_BYTES_MAX = 16 * 1024 * 1024;
const NEWLINE = 10;

/**
 * Parses a stream with one JSON value per line, regardless of chunk boundaries. An unterminated last line is ignored.
 */
export async function* jsonLines(chunks: AsyncIterable<Buffer>): AsyncGenerator<unknown, void, undefined> {
  let pending: Buffer[] = [];
  let pendingBytes = 0;
  for await (const chunk of chunks) {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      pending.push(chunk.subarray(start, end));
      const line = Buffer.concat(pending).toString("utf8");
      pending = [];
      pendingBytes = 0;
      start = end + 1;
      if (line.trim() !== "") yield parse(line);
    }
    if (start === chunk.length) continue;
    pending.push(chunk.subarray(start));
    pendingBytes += chunk.length - start;
    if (pendingBytes > LINE_BYTES_MAX) throw malformedStreamError(`a line longer than ${String(LINE_BYTES_MAX)} bytes`);
  }
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch (error) {
    throw malformedStreamError(`a line that is not JSON: ${line.slice(0, 80)}`, error);
  }
}

function malformedStreamError(problem: string, cause?: unknown): KubeError {
  return new KubeError({ kind: "Unavailable", isSent: true }, `the watch sent ${problem}`, { cause });
}
