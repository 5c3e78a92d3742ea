import type { Readable } from "node:stream";

/** Takes all that a paused stream has read already. Node's `read()` gives the first chunk alone. */
export function bufferedInput(stream: Readable): Buffer {
  const chunks: Buffer[] = [];
  while (stream.readableLength > 0) chunks.push(stream.read() as Buffer);
  return Buffer.concat(chunks);
}
