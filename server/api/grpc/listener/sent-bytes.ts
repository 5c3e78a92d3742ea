import type { Socket } from "node:net";
import { isRelayed } from "../../../lib/rpc/relayed-socket.ts";
import { underlyingSocket } from "./underlying-socket.ts";

interface WithHandle {
  readonly _handle?: { readonly bytesWritten: number; readonly writeQueueSize: number } | null;
}

/**
 * Returns the number of bytes that the kernel has accepted for sending. It reads the socket's internal handle, because
 * the public counters advance only when a whole write is done.
 */
export function sentBytes(socket: Socket): number {
  if (isRelayed(socket)) return socket.sentBytes;
  const { _handle: handle } = underlyingSocket(socket) as WithHandle;
  return handle ? handle.bytesWritten - handle.writeQueueSize : 0;
}

/** Checks whether the kernel has refused a part of the socket's output, because its buffer is full. */
export function isSendBufferFull(socket: Socket): boolean {
  const { _handle: handle } = underlyingSocket(socket) as WithHandle;
  return (handle?.writeQueueSize ?? 0) > 0;
}
