import type { ServerResponse } from "node:http";

/** Up to this size, the parts are copied into one buffer. Larger chunks are written without copying. */
const COPY_LIMIT_BYTES = 64 * 1024;
const LINE_END = "\r\n";

/** A chunk of an HTTP body. It has at least one byte. */
export interface Chunk {
  readonly parts: readonly Uint8Array[];
  /** The total size of the parts. */
  readonly bytes: number;
}

/**
 * Writes a chunk to a response whose headers have been sent. `onWritten` runs whenever the kernel has accepted a part
 * of the chunk.
 *
 * This function adds the chunked encoding itself (RFC 9112 7.1), because Node's `response.write` would split the chunk
 * into four writes and delay them until the next tick. No other code may write to this body, because these chunks would
 * overtake that code's writes.
 */
export function writeChunk(response: ServerResponse, { parts, bytes }: Chunk, onWritten: () => void): void {
  const { socket } = response;
  if (!response.chunkedEncoding || socket?.writable !== true) {
    for (const part of parts) response.write(part, onWritten);
    return;
  }
  const sizeLine = bytes.toString(16) + LINE_END;
  if (bytes > COPY_LIMIT_BYTES) {
    socket.cork();
    for (const part of [sizeLine, ...parts, LINE_END]) socket.write(part, onWritten);
    socket.uncork();
    return;
  }
  const chunk = Buffer.allocUnsafe(sizeLine.length + bytes + LINE_END.length);
  let offset = writeAscii(chunk, 0, sizeLine);
  for (const part of parts) {
    chunk.set(part, offset);
    offset += part.length;
  }
  writeAscii(chunk, offset, LINE_END);
  socket.write(chunk, onWritten);
}

function writeAscii(into: Uint8Array, offset: number, ascii: string): number {
  for (let i = 0; i < ascii.length; i++) into[offset + i] = ascii.charCodeAt(i);
  return offset + ascii.length;
}
