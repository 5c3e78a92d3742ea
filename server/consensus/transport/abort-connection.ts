import type { Socket } from "node:net";

/**
 * Aborts a connection with a TCP reset. After a normal close, the kernel keeps sending buffered data for minutes, so
 * abandoned messages could still reach the peer. Node cannot reset a TLS socket, so such a socket is only closed.
 */
export function abortConnection(socket: Socket): void {
  const isPlaintext = !("encrypted" in socket);
  if (isPlaintext && !socket.destroyed) socket.resetAndDestroy();
  else socket.destroy();
}
