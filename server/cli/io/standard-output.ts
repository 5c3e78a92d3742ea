import { writeSync } from "node:fs";
import { CommandError, ExitCode } from "../command-error.ts";

const STDOUT = 1;
const CHUNK_BYTES = 64 * 1024;
/** How long to wait before retrying a write to a full pipe. */
const FULL_PIPE_WAIT_MS = 1;

/**
 * Buffered standard output for large amounts of data. Writes are synchronous, so that a slow reader blocks this process
 * instead of filling its memory.
 */
export class StandardOutput {
  #chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  #length = 0;

  write(bytes: Uint8Array): void {
    if (this.#length + bytes.length > CHUNK_BYTES) this.flush();
    if (bytes.length > CHUNK_BYTES) return writeAll(bytes);
    this.#chunk.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  flush(): void {
    writeAll(this.#chunk.subarray(0, this.#length));
    this.#length = 0;
  }
}

/** Converts the error of a failed write to standard output, for example on a full disk, into an error for the user. */
export function outputFailure(error: Error): CommandError {
  const cause = /^E[A-Z]+: ([^,]+)/.exec(error.message)?.[1] ?? error.message;
  return new CommandError(`cannot write to standard output: ${cause}`, ExitCode.error, { cause: error });
}

function writeAll(bytes: Uint8Array): void {
  for (let offset = 0; offset < bytes.length;) {
    try {
      offset += writeSync(STDOUT, bytes, offset);
    } catch (error) {
      if (errorCode(error) === "EPIPE") process.exit(0);
      if (errorCode(error) !== "EAGAIN") throw outputFailure(error as Error);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PIPE_WAIT_MS);
    }
  }
}

function errorCode(error: unknown): unknown {
  return error instanceof Error && "code" in error ? error.code : undefined;
}
