/** The part of a readable stream that `bufferedInput` uses. */
interface PausedStream {
  readonly readableLength: number;
  read(): unknown;
}

/** Removes and returns all data that a stream has buffered. Node's `read()` returns only the first chunk. */
export function bufferedInput(stream: PausedStream): Buffer {
  const chunks: Buffer[] = [];
  while (stream.readableLength > 0) chunks.push(stream.read() as Buffer);
  return Buffer.concat(chunks);
}
