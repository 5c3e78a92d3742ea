/** What of a stream matters here. */
interface PausedStream {
  readonly readableLength: number;
  read(): unknown;
}

/** Takes all that a stream has read already. Node's `read()` gives the first chunk alone. */
export function bufferedInput(stream: PausedStream): Buffer {
  const chunks: Buffer[] = [];
  while (stream.readableLength > 0) chunks.push(stream.read() as Buffer);
  return Buffer.concat(chunks);
}
