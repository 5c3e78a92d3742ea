import type { Socket } from "node:net";
import { socketBeneath } from "./socket-beneath.ts";

interface WithHandle {
  readonly _handle?: { readonly bytesWritten: number; readonly writeQueueSize: number } | null;
}

/** What the kernel has taken. A socket's public counters stand still until all of a write is done, however large it is. */
export function sentBytes(socket: Socket): number {
  const { _handle: handle } = socketBeneath(socket) as WithHandle;
  return handle ? handle.bytesWritten - handle.writeQueueSize : 0;
}
