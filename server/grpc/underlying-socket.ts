import type { Socket } from "node:net";

/** The connection that carries TLS; the socket itself if there is none. */
export function underlyingSocket(socket: Socket): Socket {
  // oxlint-disable-next-line no-underscore-dangle -- Node has no other name for it
  return (socket as { readonly _parent?: Socket })._parent ?? socket;
}
