/** A file or a pipe to which lines are appended. No method blocks the event loop. */
export interface LineOutput {
  /** Opens the file again if its path now leads to another file or to none. Call it only between two lines. */
  followRotation(): Promise<void>;
  /** Writes the start of `bytes`, and resolves with the number of bytes written. That is 0 if a pipe is full. */
  write(bytes: Uint8Array): Promise<number>;
}
