/* oxlint-disable no-underscore-dangle -- these are the names of a stream's methods */
import type { Writable } from "node:stream";

/** From this mean size on, copying the chunks costs more than a system call for each. */
const MIN_SEPARATE_BYTES = 64 * 1024;

/** Makes a TLS socket encrypt its waiting chunks one by one if they are large. Node would first copy them into one buffer. */
export function separateLargeWrites(socket: Writable): void {
  const writeTogether = socket._writev?.bind(socket);
  if (!writeTogether) return;
  socket._writev = (chunks, callback) => {
    if (socket.writableLength < chunks.length * MIN_SEPARATE_BYTES) return writeTogether(chunks, callback);
    let index = 0;
    const writeNext = (error?: Error | null): void => {
      const next = chunks[index++];
      if (error || !next) callback(error);
      else socket._write(next.chunk, next.encoding, writeNext);
    };
    writeNext();
  };
}
