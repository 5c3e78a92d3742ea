import type { RequestListener, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { after, every } from "../../../lib/timers/after.ts";

/**
 * A stop closes a connection once it has been idle for this long. A busy client thus learns of the stop from a response,
 * and not from a request that crosses the close.
 */
export const QUIET_MS = 100;

interface Connection {
  /** The response that is in progress. Requests are handled one at a time. */
  response: ServerResponse | undefined;
  isUpgraded: boolean;
  /** The bytes that had been read when a stop last found the connection idle. */
  idleAtBytes: number | undefined;
}

/**
 * The connections of an HTTP/1.1 server, and their graceful stop. Node's `closeIdleConnections` is unsuitable, because it
 * also cuts a response that has ended but is not sent yet.
 */
export class Http1Connections {
  readonly #connections = new Map<Duplex, Connection>();
  #keepsAlive = true;
  #onAllClosed: () => void = () => undefined;

  add(socket: Socket): void {
    if (socket.destroyed) return;
    this.#connections.set(socket, { response: undefined, isUpgraded: false, idleAtBytes: undefined });
    socket.once("close", () => {
      this.#connections.delete(socket);
      if (this.#connections.size === 0) this.#onAllClosed();
    });
  }

  /** Wraps the server's handler. A request that could get no response does not reach it. */
  track(handler: RequestListener): RequestListener {
    return (request, response) => {
      const { socket } = request;
      const connection = this.#connections.get(socket);
      if (!connection || !socket.writable) return;
      connection.response = response;
      response.prependOnceListener("close", () => (connection.response = undefined));
      if (!this.#keepsAlive) announceClose(response);
      handler(request, response);
    };
  }

  /** Leaves it to a WebSocket's call to close the connection. */
  onUpgrade(socket: Duplex): void {
    const connection = this.#connections.get(socket);
    if (connection) connection.isUpgraded = true;
  }

  /** Tells each client to close its connection after the current or the next response. */
  disableKeepAlive(): void {
    this.#keepsAlive = false;
    for (const { response } of this.#connections.values()) if (response) announceClose(response);
  }

  /** Closes each connection once it is idle, and waits up to `graceMs` for the last one. */
  async stop(graceMs: number): Promise<void> {
    this.disableKeepAlive();
    if (this.#connections.size === 0) return;
    const closed = Promise.withResolvers<void>();
    this.#onAllClosed = closed.resolve;
    this.#closeIdle();
    const timers = [every(QUIET_MS, () => this.#closeIdle()), after(graceMs, closed.resolve)];
    await closed.promise;
    for (const timer of timers) timer.cancel();
  }

  #closeIdle(): void {
    for (const [socket, connection] of this.#connections as Map<Socket, Connection>) {
      if (connection.idleAtBytes === socket.bytesRead && !connection.response) socket.destroySoon();
      connection.idleAtBytes = connection.response || connection.isUpgraded ? undefined : socket.bytesRead;
    }
  }
}

function announceClose(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader("Connection", "close");
}
