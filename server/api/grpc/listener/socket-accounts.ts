import type { Socket } from "node:net";
import { CallAccount } from "../../../lib/memory/call-account.ts";
import { ClientMemory } from "../../../lib/memory/client-memory.ts";
import type { ConnectionAccount } from "../../../lib/memory/connection-account.ts";
import { HEAP_FACTOR, SOCKET_BYTES, TLS_BYTES, UNLIMITED } from "../../../lib/memory/client-limits.ts";
import { isRelayed } from "../../../lib/rpc/relayed-socket.ts";
import { isSecure } from "../../../lib/rpc/tls-peer.ts";
import { every } from "../../../lib/timers/after.ts";
import { sentBytes } from "./sent-bytes.ts";

/**
 * Tracks the memory that each open client socket uses. Each socket has an account, which is a running total of bytes.
 * `ClientMemory` adds up the accounts and enforces the server's memory limits for clients.
 */
export class SocketAccounts {
  readonly memory: ClientMemory;
  readonly #accounts = new Map<Socket, ConnectionAccount>();
  /** The number of input bytes that have been processed on each HTTP/1.1 socket. */
  readonly #parsedBytes = new Map<Socket, number>();

  constructor(memory = new ClientMemory(() => UNLIMITED, { every, nextIteration: setImmediate })) {
    this.memory = memory;
  }

  forSocket(socket: Socket): ConnectionAccount {
    return this.#accounts.get(socket) ?? this.#open(socket);
  }

  /** Checks whether there is memory for a connection that is not counted at the moment. */
  admits(socket: Socket): boolean {
    return this.memory.admitConnection(socket.remoteAddress ?? "");
  }

  /** Opens the account that a new connection has until its protocol is known. `release` closes it. */
  beginSetup(socket: Socket): void {
    this.memory.connections.markUnfinished(this.forSocket(socket));
    this.chargeSocketOverhead(socket);
  }

  /** Adds the fixed memory overhead of an open connection to the socket's account. */
  chargeSocketOverhead(socket: Socket): void {
    this.forSocket(socket).chargeStanding(HEAP_FACTOR * SOCKET_BYTES + (isSecure(socket) ? TLS_BYTES : 0));
  }

  /** Closes a socket's account, which releases all bytes that were counted in it. */
  release(socket: Socket): void {
    const account = this.#accounts.get(socket);
    if (account) this.#close(socket, account);
  }

  openCall(socket: Socket, copies?: number): CallAccount {
    return new CallAccount(this.memory, this.forSocket(socket), copies);
  }

  /**
   * Starts tracking the buffered input and output of an HTTP/1.1 socket. Node's HTTP server does not report what it
   * buffers, so the socket's counters are read after each chunk, and whenever `ClientMemory` polls the connection.
   */
  trackHttp1Buffers(socket: Socket): void {
    if (this.forSocket(socket).isClosed) return;
    this.#parsedBytes.set(socket, 0);
    socket.on("data", () => this.onParsed(socket, 0));
  }

  /**
   * Records that up to `bytes` more of an HTTP/1.1 socket's input have been processed or moved to a call's account, and
   * updates the socket's account.
   */
  onParsed(socket: Socket, bytes: number): void {
    const previousBytes = this.#parsedBytes.get(socket);
    if (previousBytes === undefined) return;
    const parsedBytes = Math.min(socket.bytesRead, previousBytes + bytes);
    this.#parsedBytes.set(socket, parsedBytes);
    const unparsedBytes = socket.bytesRead - parsedBytes - (isRelayed(socket) ? socket.heldBytes : 0);
    this.forSocket(socket).setBuffered(socket.writableLength, Math.max(unparsedBytes, 0));
  }

  #open(socket: Socket): ConnectionAccount {
    const account = this.memory.open({
      host: socket.remoteAddress ?? "",
      receivedBytes: () => socket.bytesRead,
      sentBytes: () => sentBytes(socket),
      refresh: () => this.onParsed(socket, 0),
      close: () => void socket.destroy(),
    });
    this.#accounts.set(socket, account);
    if (socket.destroyed) this.#close(socket, account);
    else socket.once("close", () => this.#close(socket, account));
    return account;
  }

  #close(socket: Socket, account: ConnectionAccount): void {
    this.memory.close(account);
    this.#accounts.delete(socket);
    this.#parsedBytes.delete(socket);
  }
}
