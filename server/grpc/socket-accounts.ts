import type { Socket } from "node:net";
import { CallAccount } from "../rpc/call-account.ts";
import { ClientMemory, LOOK_MS } from "../rpc/client-memory.ts";
import type { ConnectionAccount } from "../rpc/connection-account.ts";
import { isSecure } from "../rpc/tls-peer.ts";
import { every, type RunningTimer } from "../timers/after.ts";
import { sentBytes } from "./sent-bytes.ts";

/** What an idle connection takes, as measured, and what TLS adds to that. */
const SOCKET_BYTES = 8 * 1024;
export const TLS_BYTES = 56 * 1024;

/** Gives each client's socket its account in a member's memory for clients, for as long as it is open. */
export class SocketAccounts {
  readonly memory: ClientMemory;
  readonly #accounts = new Map<Socket, ConnectionAccount>();
  /** The sockets of HTTP/1.1, with how much of their input has been passed on. */
  readonly #parsedBytes = new Map<Socket, number>();
  /** Runs while there are sockets. */
  #looks: RunningTimer | undefined;

  constructor(memory = new ClientMemory({ roomBytes: Infinity, maxBytes: Infinity })) {
    this.memory = memory;
  }

  of(socket: Socket): ConnectionAccount {
    return this.#accounts.get(socket) ?? this.#open(socket);
  }

  /** Counts what a connection takes by being open. */
  countOpen(socket: Socket): void {
    this.of(socket).add(SOCKET_BYTES + (isSecure(socket) ? TLS_BYTES : 0), 0);
  }

  /** Gives back all that is counted for a socket. */
  release(socket: Socket): void {
    const account = this.#accounts.get(socket);
    if (account) this.#close(socket, account);
  }

  openCall(socket: Socket): CallAccount {
    return new CallAccount(this.memory, this.of(socket));
  }

  /** Node's HTTP server does not tell what it buffers, so the socket's counters are read with each chunk and at each look. */
  pollHttp1(socket: Socket): void {
    if (this.of(socket).isClosed) return;
    this.#parsedBytes.set(socket, 0);
    socket.on("data", () => this.onParsed(socket, 0));
  }

  /** Up to so many more bytes of a polled socket have been dealt with, or are counted by a call. */
  onParsed(socket: Socket, bytes: number): void {
    const before = this.#parsedBytes.get(socket);
    if (before === undefined) return;
    const parsedBytes = Math.min(socket.bytesRead, before + bytes);
    this.#parsedBytes.set(socket, parsedBytes);
    this.#poll(socket, parsedBytes);
  }

  #open(socket: Socket): ConnectionAccount {
    const account = this.memory.open({
      host: socket.remoteAddress ?? "",
      receivedBytes: () => socket.bytesRead,
      sentBytes: () => sentBytes(socket),
      cut: () => void socket.destroy(),
    });
    this.#accounts.set(socket, account);
    this.#looks ??= every(LOOK_MS, () => this.#look());
    if (socket.destroyed) this.#close(socket, account);
    else socket.once("close", () => this.#close(socket, account));
    return account;
  }

  #close(socket: Socket, account: ConnectionAccount): void {
    this.memory.close(account);
    this.#accounts.delete(socket);
    this.#parsedBytes.delete(socket);
    if (this.#accounts.size > 0) return;
    this.#looks?.cancel();
    this.#looks = undefined;
  }

  #look(): void {
    for (const [socket, parsedBytes] of this.#parsedBytes) this.#poll(socket, parsedBytes);
    this.memory.look();
  }

  #poll(socket: Socket, parsedBytes: number): void {
    const unsentBytes = Math.min(socket.writableLength, this.memory.maxCountedBytes);
    this.of(socket).setBuffered(unsentBytes, socket.bytesRead - parsedBytes);
  }
}
