import type { ServerResponse } from "node:http";

/** Up to this size parts are copied together; larger ones are handed over as they are. */
const COPY_LIMIT_BYTES = 64 * 1024;
const LINE_END = "\r\n";

/** A piece of a body, of at least one byte. */
export interface Chunk {
  readonly parts: readonly Uint8Array[];
  /** Of all parts. */
  readonly bytes: number;
}

/**
 * Goes on with the body of a response whose head has been sent; `onTaken` runs whenever the system has taken some of it. The chunk is
 * framed here (RFC 9112 7.1): the response would make four writes of it, and hold them until the next tick. So nobody else may write to
 * that body, or these would overtake it.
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
