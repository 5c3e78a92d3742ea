import { constants, fstatSync, openSync } from "node:fs";
import { isatty } from "node:tty";
import type { LogOutput } from "../../lib/ports/log-output.ts";
import { writeUnlessFull } from "./write-unless-full.ts";

/** Node's handle of a pipe, a socket or a terminal. It is the only way to change `O_NONBLOCK`. */
interface WithHandle {
  readonly _handle?: { setBlocking(isBlocking: boolean): void };
}

/**
 * Returns standard output or standard error as an output that never waits for its reader.
 *
 * `O_NONBLOCK` belongs to the open file description, which other processes may share. They would get errors that they
 * do not expect, or clear the flag. A pipe or a terminal is therefore opened a second time.
 */
export function standardStream(name: "stdout" | "stderr"): LogOutput {
  const inherited = name === "stdout" ? 1 : 2;
  const stats = fstatSync(inherited);
  const hasReader = stats.isFIFO() || stats.isSocket() || isatty(inherited);
  const descriptor = hasReader ? openAgain(inherited) : inherited;
  return descriptor === undefined ? sharedStream(name) : { write: (bytes) => writeUnlessFull(descriptor, bytes) };
}

/** Returns undefined for a socket, for another user's pipe or terminal, and on a system without Linux's /proc. */
function openAgain(descriptor: number): number | undefined {
  try {
    return openSync(
      `/proc/self/fd/${String(descriptor)}`,
      constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY,
    );
  } catch {
    return undefined;
  }
}

/**
 * Sets `O_NONBLOCK` on the shared description before each write, because another process may have cleared it. A pipe or
 * a socket keeps the flag, as Node's own writes need it. A terminal does not, because the shell reads from there.
 */
function sharedStream(name: "stdout" | "stderr"): LogOutput {
  const stream = process[name];
  const { _handle: handle } = stream as WithHandle;
  return {
    write(bytes) {
      handle?.setBlocking(false);
      try {
        return writeUnlessFull(stream.fd, bytes);
      } finally {
        if (stream.isTTY) handle?.setBlocking(true);
      }
    },
  };
}
