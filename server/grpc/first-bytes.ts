import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { bufferedInput } from "../ports/buffered-input.ts";
import { after } from "../timers/after.ts";

/** How long a client may take to say which protocol it speaks: some connect before they have a request (etcd's ReadHeaderTimeout). */
const FIRST_BYTES_TIMEOUT_MS = 5 * 60 * 1000;

/** Of a caller that ended a fresh TLS connection; members that refuse a certificate's names do, having no alert to send. */
export const TLS_CLOSED_MESSAGE =
  "the connection was closed during or right after the TLS handshake without any data; " +
  'from a member, this is equivalent to "remote error: tls: bad certificate" and means ' +
  "that it does not accept this server's certificate";

/**
 * What a connection says first, as much of it as is enough, which is put back. Undefined: it ended or said nothing for too long.
 * Rejects if the connection fails, or if TLS was agreed on and then not used.
 */
export function peekFirstBytes(
  socket: Socket,
  isEnough: (first: Buffer) => boolean = () => true,
): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    let first = Buffer.alloc(0);
    const timer = after(FIRST_BYTES_TIMEOUT_MS, () => {
      resolve(undefined);
      socket.destroy();
    });
    const onReadable = (): void => {
      const next = socket.read() as Buffer | null;
      if (next === null) return;
      first = Buffer.concat([first, next, bufferedInput(socket)]);
      if (!isEnough(first)) return;
      timer.cancel();
      socket.off("readable", onReadable);
      socket.off("error", onError);
      socket.off("close", onClose);
      socket.unshift(first);
      resolve(first);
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
