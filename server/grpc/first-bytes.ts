import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { bufferedInput } from "../ports/buffered-input.ts";
import { after } from "../timers/after.ts";

/**
 * How long a client may take to send its first bytes (etcd's ReadHeaderTimeout). Some clients connect before they have
 * a request.
 */
const FIRST_BYTES_TIMEOUT_MS = 5 * 60 * 1000;

/**
 * The error message for a client that closes a new TLS connection before sending data. A cluster member does this when
 * it rejects the names in the server's certificate, because it cannot send a TLS alert.
 */
export const TLS_CLOSED_MESSAGE =
  "the connection was closed during or right after the TLS handshake without any data; " +
  'from a member, this is equivalent to "remote error: tls: bad certificate" and means ' +
  "that it does not accept this server's certificate";

/**
 * Reads a connection's first bytes until `isEnough` returns true, and then pushes them back into the stream. Resolves
 * to undefined on a timeout, or if a plaintext connection closes first. Rejects if the connection fails, or if a TLS
 * connection closes first.
 */
export function peekFirstBytes(
  socket: Socket,
  isEnough: (firstBytes: Buffer) => boolean = () => true,
): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    let firstBytes = Buffer.alloc(0);
    const timer = after(FIRST_BYTES_TIMEOUT_MS, () => {
      resolve(undefined);
      socket.destroy();
    });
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
      if (socket instanceof TLSSocket) reject(new Error(TLS_CLOSED_MESSAGE));
      else resolve(undefined);
    };
    socket.once("error", onError);
    socket.on("readable", onReadable);
    socket.once("close", onClose);
  });
}
