import type { ClientGuard } from "./client-guard.ts";

/** What of a socket matters here. */
export interface ClientSocket {
  emit: (event: string | symbol, ...values: unknown[]) => boolean;
  destroy(): unknown;
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/**
 * Makes a connection the work of its client: what is set up for it here, and every event of its socket. Sessions, parsers and
 * requests inherit that, whoever handles them.
 */
export function guardSocket(guard: ClientGuard, socket: ClientSocket, setUp: () => void | Promise<void>): void {
  const work = { name: `connection from ${formatRemoteAddress(socket)}`, fail: () => void socket.destroy() };
  const emit = socket.emit.bind(socket);
  // Node calls back from the socket's handle as nobody in particular.
  socket.emit = (event, ...values) => {
    let hasListeners = false;
    guard.run(work, () => {
      hasListeners = emit(event, ...values);
    });
    return hasListeners;
  };
  guard.run(work, setUp);
}

/** `address:port` of the other side. */
export function formatRemoteAddress({ remoteAddress, remotePort }: ClientSocket): string {
  return `${remoteAddress ?? "unknown"}:${String(remotePort ?? 0)}`;
}
