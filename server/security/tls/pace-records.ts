import type { Readable } from "node:stream";

const MAX_RECORDS_PER_ITERATION = 256;

/**
 * Limits how many TLS records a socket delivers in one event-loop iteration. Node reads up to 2 MiB from a socket at a
 * time, and a record may carry a single byte. Pausing the stream is not enough, because a paused stream keeps reading
 * until its buffer is full.
 */
export function paceRecords(socket: Readable): void {
  const push = socket.push.bind(socket);
  // oxlint-disable-next-line no-underscore-dangle -- Node's streams define this method name
  const read = socket._read.bind(socket);
  let recordCount = 0;
  const readAgain = (size: number): void => {
    recordCount = 0;
    if (!socket.destroyed) read(size);
  };
  Object.assign(socket, {
    push(chunk: Uint8Array | null): boolean {
      recordCount++;
      return push(chunk) && recordCount < MAX_RECORDS_PER_ITERATION;
    },
    _read(size: number): void {
      if (recordCount < MAX_RECORDS_PER_ITERATION) read(size);
      else setImmediate(readAgain, size);
    },
  });
}
