import { constants, fstatSync, write } from "node:fs";
import { open, stat, type FileHandle } from "node:fs/promises";
import type { LineOutput } from "../../lib/ports/line-output.ts";
import { standardStream } from "./standard-stream.ts";

/** The last two matter only if the path is a named pipe or a terminal. Windows does not have them. */
export const APPEND_FLAGS =
  constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NONBLOCK | constants.O_NOCTTY;
const STDOUT = 1;

/** Returns standard output. Only a file is written from the thread pool, where a blocked write would prevent the exit. */
export function standardLineOutput(): LineOutput {
  const stream = fstatSync(STDOUT).isFile() ? undefined : standardStream("stdout");
  return {
    followRotation: () => Promise.resolve(),
    write: async (bytes) => stream?.write(bytes) ?? (await writeInPool(STDOUT, bytes)),
  };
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
    write: (bytes) => writeInPool(file.handle.fd, bytes),
  };
}

async function openForAppending(path: string): Promise<{ handle: FileHandle; dev: bigint; ino: bigint }> {
  const handle = await open(path, APPEND_FLAGS, 0o600);
  const { dev, ino } = await handle.stat({ bigint: true });
  return { handle, dev, ino };
}

function writeInPool(descriptor: number, bytes: Uint8Array): Promise<number> {
  return new Promise((resolve, reject) => {
    write(descriptor, bytes, (error, count) => {
      if (!error) resolve(count);
      else if (error.code === "EAGAIN") resolve(0);
      else reject(error);
    });
  });
}
