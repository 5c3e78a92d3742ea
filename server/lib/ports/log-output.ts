/** A file, pipe, socket or terminal that takes log lines without waiting for a reader. */
export interface LogOutput {
  /** Writes the start of `bytes`, and returns the number of bytes written: 0 if the output is full. Throws if it fails. */
  write(bytes: Uint8Array): number;
}
