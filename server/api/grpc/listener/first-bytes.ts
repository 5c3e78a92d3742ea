import type { Socket } from "node:net";
import { bufferedInput } from "../../../lib/ports/buffered-input.ts";
import { after } from "../../../lib/timers/after.ts";

/**
 * How long a client may take to send its first bytes (etcd's ReadHeaderTimeout). Some clients connect before they have
 * a request.
 */
const FIRST_BYTES_TIMEOUT_MS = 5 * 60 * 1000;

/**
 * Reads a connection's first bytes until `isEnough` returns true, and then pushes them back into the stream. Resolves
 * to undefined if the connection closes first, as it does after a timeout. Rejects if the connection fails.
 */
export function peekFirstBytes(
  socket: Socket,
  isEnough: (firstBytes: Buffer) => boolean = () => true,
): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    let firstBytes = Buffer.alloc(0);
    const timer = after(FIRST_BYTES_TIMEOUT_MS, () => socket.destroy());
    const onReadable = (): void => {
      const next = socket.read() as Buffer | null;
      if (next === null) return;
      firstBytes = Buffer.concat([firstBytes, next, bufferedInput(socket)]);
      if (!isEnough(firstBytes)) return;
      timer.cancel();
      socket.off("readable", onReadable);
      socket.off("error", onError);
      socket.off("close", onClose);
      socket.unshift(firstBytes);
      resolve(firstBytes);
    };
    const onError = (error: Error): void => {
      timer.cancel();
      reject(error);
    };
    const onClose = (): void => {
      timer.cancel();
      resolve(undefined);
    };
    socket.once("error", onError);
    socket.on("readable", onReadable);
    socket.once("close", onClose);
  });
}
