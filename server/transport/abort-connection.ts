import type { Socket } from "node:net";

/**
 * Ends a connection at once. A socket that is merely closed is emptied by the system for minutes: what the peer has not
 * taken would reach it later, when nobody wants it any more. A TLS socket cannot be reset through Node, so that it is closed.
 */
export function abortConnection(socket: Socket): void {
  const isPlain = !("encrypted" in socket);
  if (isPlain && !socket.destroyed) socket.resetAndDestroy();
  else socket.destroy();
}
