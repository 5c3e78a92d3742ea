import type { Socket } from "node:net";
import type { MessagePort } from "node:worker_threads";
import { must } from "../base/assert.ts";
import { SharedListener, type ListenerTls, type Protocols } from "../grpc/shared-listener.ts";
import { SocketAccounts } from "../grpc/socket-accounts.ts";
import { socketBeneath } from "../grpc/socket-beneath.ts";
import { LOOK_MS } from "../rpc/client-memory.ts";
import { every } from "../timers/after.ts";
import { Mailbox } from "./mailbox.ts";
import type { Orders, Reports, Security } from "./records.ts";
import { RelayedConnection } from "./relayed-connection.ts";

export interface RelayOptions extends Pick<Protocols, "guard" | "onRejected"> {
  readonly tls: ListenerTls | undefined;
}

/** The work of a thread for connections: TLS, frames and HPACK of the sockets that come through the port, until that closes. */
export function relayConnections(port: MessagePort, { guard, onRejected, tls }: RelayOptions): void {
  const connections = new Map<number, RelayedConnection>();
  const bySocket = new WeakMap<Socket, RelayedConnection>();
  // It only counts: the limits are with the member's thread.
  const accounts = new SocketAccounts();
  const protocols: Protocols = {
    guard,
    onRejected,
    http1: (socket) => bySocket.get(socketBeneath(socket))?.open(socket, "http1"),
    http2: (socket) => bySocket.get(socketBeneath(socket))?.open(socket, "http2"),
  };
  const listeners: Partial<Record<Security, SharedListener>> = {};
  let lastConnection = 0;

  const begin = (connection: number): RelayedConnection => {
    lastConnection = connection;
    const relayed = new RelayedConnection({
      guard,
      accounts,
      tell: (name, value, id) => mailbox.tell(connection, name, value, id),
      onAdopted: (socket, security) => {
        bySocket.set(socket, relayed);
        socket.once("close", () => connections.delete(connection));
        listeners[security] ??= new SharedListener(protocols, security === "plain" ? undefined : must(tls), {
          alsoPlain: security === "both",
        });
        listeners[security].adopt(socket);
      },
    });
    connections.set(connection, relayed);
    return relayed;
  };
  const mailbox = new Mailbox<Orders, Reports>(port, (connection) =>
    connection > lastConnection ? begin(connection) : connections.get(connection),
  );
  const looks = every(LOOK_MS, () => {
    for (const connection of connections.values()) connection.look();
  });
  port.once("close", () => looks.cancel());
}
