import { writeSync } from "node:fs";

/** Writes to a non-blocking descriptor. Returns the number of bytes written, which is 0 if the descriptor is full. */
export function writeUnlessFull(descriptor: number, bytes: Uint8Array): number {
  try {
    return writeSync(descriptor, bytes);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EAGAIN") return 0;
    throw error;
  }
}
