import type { Socket } from "node:net";
import type { MessagePort } from "node:worker_threads";
import type { ListenerOptions, Protocols } from "../grpc/shared-listener.ts";
import { DistantSocket } from "./distant-socket.ts";
import { Mailbox, type Tell } from "./mailbox.ts";
import type { Orders, Reports, Security } from "./records.ts";

interface Thread {
  readonly mailbox: Mailbox<Reports, Orders>;
  readonly sockets: Map<number, DistantSocket>;
}

/**
 * Gives each client's connection to the thread that has the fewest. The member's own thread accepts them: with `reusePort` the limit of
 * connections would be nobody's, and a second process could bind the port unnoticed.
 */
export class ConnectionThreads {
  readonly #threads: readonly Thread[];
  #lastConnection = 0;

  /** At the other end of each port is a `relayConnections`. */
  constructor(ports: readonly MessagePort[]) {
    this.#threads = ports.map((port) => {
      const sockets = new Map<number, DistantSocket>();
      return { sockets, mailbox: new Mailbox<Reports, Orders>(port, (connection) => sockets.get(connection)) };
    });
  }

  /** For a listener of TCP: other sockets cannot change threads. */
  handOver(protocols: Protocols, security: Security): ListenerOptions["handOver"] {
    return (socket: Socket, admit) => {
      const { mailbox, sockets } = this.#threads.reduce((a, b) => (b.sockets.size < a.sockets.size ? b : a));
      const connection = ++this.#lastConnection;
      const tell: Tell<Orders> = (name, value, id) => mailbox.tell(connection, name, value, id);
      const standIn = new DistantSocket(socket, tell, protocols);
      if (!admit(standIn.asSocket)) return void socket.destroy();
      sockets.set(connection, standIn);
      standIn.once("close", () => sockets.delete(connection));
      tell("adopt", { socket, security });
      mailbox.handOver(socket);
    };
  }
}
