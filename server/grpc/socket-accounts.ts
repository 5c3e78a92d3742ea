import type { Socket } from "node:net";
import { CallAccount } from "../memory/call-account.ts";
import { ClientMemory } from "../memory/client-memory.ts";
import type { ConnectionAccount } from "../memory/connection-account.ts";
import { SOCKET_BYTES, TLS_BYTES } from "../memory/limits.ts";
import { isSecure } from "../rpc/tls-peer.ts";
import { every } from "../timers/after.ts";
import { sentBytes } from "./sent-bytes.ts";

const UNLIMITED = { responseBudgetBytes: Infinity, maxClientBytes: Infinity };

/** Keeps an account in `ClientMemory` for each open client socket. */
export class SocketAccounts {
  readonly memory: ClientMemory;
  readonly #accounts = new Map<Socket, ConnectionAccount>();
  /** The HTTP/1.1 sockets, and how much of their input has been parsed. */
  readonly #parsedBytes = new Map<Socket, number>();

  constructor(memory = new ClientMemory(UNLIMITED, { every, nextIteration: setImmediate })) {
    this.memory = memory;
  }

  forSocket(socket: Socket): ConnectionAccount {
    return this.#accounts.get(socket) ?? this.#open(socket);
  }

  /** Counts the fixed cost of an open connection. */
  chargeSocketOverhead(socket: Socket): void {
    this.forSocket(socket).add(SOCKET_BYTES + (isSecure(socket) ? TLS_BYTES : 0), 0);
  }

  /** Releases everything that is counted for a socket. */
  release(socket: Socket): void {
    const account = this.#accounts.get(socket);
    if (account) this.#close(socket, account);
  }

  openCall(socket: Socket): CallAccount {
    return new CallAccount(this.memory, this.forSocket(socket));
  }

  /** Node's HTTP server does not report what it buffers, so the socket's counters are read after each chunk and at each poll. */
  trackHttp1Buffers(socket: Socket): void {
    if (this.forSocket(socket).isClosed) return;
    this.#parsedBytes.set(socket, 0);
    socket.on("data", () => this.onParsed(socket, 0));
  }

  /** Records that up to `bytes` more of an HTTP/1.1 socket's input have been processed, or are counted by a call. */
  onParsed(socket: Socket, bytes: number): void {
    const previousBytes = this.#parsedBytes.get(socket);
    if (previousBytes === undefined) return;
    const parsedBytes = Math.min(socket.bytesRead, previousBytes + bytes);
    this.#parsedBytes.set(socket, parsedBytes);
    const unsentBytes = Math.min(socket.writableLength, this.memory.maxBytesCountedPerResponse);
    this.forSocket(socket).setBuffered(unsentBytes, socket.bytesRead - parsedBytes);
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
