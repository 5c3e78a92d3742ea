import type { Socket } from "node:net";

/** Returns the socket that a TLS socket wraps, or the socket itself if it does not use TLS. */
export function underlyingSocket(socket: Socket): Socket {
  // oxlint-disable-next-line no-underscore-dangle -- Node has no other name for it
  return (socket as { readonly _parent?: Socket })._parent ?? socket;
}
