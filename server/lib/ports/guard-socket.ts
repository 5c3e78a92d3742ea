import type { ClientGuard } from "./client-guard.ts";

/** The part of a socket that `guardSocket` uses. */
export interface ClientSocket {
  emit: (event: string | symbol, ...values: unknown[]) => boolean;
  destroy(): unknown;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/**
 * Runs a connection's setup, and every event of its socket, inside the error boundary of `guard`, so that a bug closes
 * only this connection. Sessions, parsers and requests on the connection inherit that boundary, whichever code handles
 * them.
 */
export function guardSocket(guard: ClientGuard, socket: ClientSocket, setUp: () => void | Promise<void>): void {
  const work = { name: `connection from ${formatRemoteAddress(socket)}`, fail: () => void socket.destroy() };
  const emit = socket.emit.bind(socket);
  // Node emits socket events from the native handle, which is outside any error boundary.
  socket.emit = (event, ...values) => {
    let hasListeners = false;
    guard.run(work, () => {
      hasListeners = emit(event, ...values);
    });
    return hasListeners;
  };
  guard.run(work, setUp);
}

/** Returns the remote end of a socket as `address:port`. */
export function formatRemoteAddress({ remoteAddress, remotePort }: ClientSocket): string {
  return `${remoteAddress ?? "unknown"}:${String(remotePort ?? 0)}`;
}
