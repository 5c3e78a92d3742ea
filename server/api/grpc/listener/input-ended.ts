import type { Socket } from "node:net";

/**
 * Checks whether the client has closed its side of the connection. The "end" event is of no use for a connection that
 * waits, because a stream emits it only after its buffered input has been read.
 */
export function hasInputEnded(socket: Socket): boolean {
  // oxlint-disable-next-line no-underscore-dangle -- no public property exposes this state
  return (socket as Socket & { _readableState: { ended: boolean } })._readableState.ended;
}
