import { constants, write } from "node:fs";
import { open, stat, type FileHandle } from "node:fs/promises";
import type { LineOutput } from "../../ports/line-output.ts";

/** `O_NONBLOCK` matters only if the path is a named pipe. Windows does not have it. */
const APPEND_FLAGS = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NONBLOCK;

/** Returns standard output. It writes from the thread pool, because a write to a file or a terminal can block. */
export function standardLineOutput(): LineOutput {
  // Creating `process.stdout` makes a pipe non-blocking. A thread that is blocked in a write would prevent the exit.
  const { fd } = process.stdout;
  return { followRotation: () => Promise.resolve(), write: (bytes) => writeUnlessFull(fd, bytes) };
}

/** Opens a file for appending. A new file is readable only by its owner. Rejects with the system's error. */
export async function fileLineOutput(path: string): Promise<LineOutput> {
  let file = await openForAppending(path);
  return {
    async followRotation() {
      const current = await stat(path, { bigint: true }).catch(() => undefined);
      if (current?.ino === file.ino && current.dev === file.dev) return;
      const rotated = file;
      file = await openForAppending(path);
      await rotated.handle.close();
    },
    write: (bytes) => writeUnlessFull(file.handle.fd, bytes),
  };
}

async function openForAppending(path: string): Promise<{ handle: FileHandle; dev: bigint; ino: bigint }> {
  const handle = await open(path, APPEND_FLAGS, 0o600);
  const { dev, ino } = await handle.stat({ bigint: true });
  return { handle, dev, ino };
}

function writeUnlessFull(descriptor: number, bytes: Uint8Array): Promise<number> {
  return new Promise((resolve, reject) => {
    write(descriptor, bytes, (error, count) => {
      if (!error) resolve(count);
      else if (error.code === "EAGAIN") resolve(0);
      else reject(error);
    });
  });
}
