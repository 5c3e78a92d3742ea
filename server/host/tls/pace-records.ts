import type { Readable } from "node:stream";

const RECORDS_A_TURN = 256;

/**
 * Stops reading for the rest of a turn after so many TLS records. Node reads up to 2 MiB of a socket at a time, and a record may carry
 * one byte. Pausing the stream would not do: it goes on until its buffer is full.
 */
export function paceRecords(socket: Readable): void {
  const push = socket.push.bind(socket);
  // oxlint-disable-next-line no-underscore-dangle -- the name that streams have for it
  const read = socket._read.bind(socket);
  let records = 0;
  const readAgain = (size: number): void => {
    records = 0;
    if (!socket.destroyed) read(size);
  };
  Object.assign(socket, {
    push(chunk: Uint8Array | null): boolean {
      records++;
      return push(chunk) && records < RECORDS_A_TURN;
    },
    _read(size: number): void {
      if (records < RECORDS_A_TURN) read(size);
      else setImmediate(readAgain, size);
    },
  });
}
