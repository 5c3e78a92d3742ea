import { Socket } from "node:net";
import { must } from "../../lib/base/assert.ts";
import type { SocketAccounts } from "../../api/grpc/listener/socket-accounts.ts";
import type { ConnectionAccount } from "../../lib/memory/connection-account.ts";
import type { RelayedSocket, TlsPeer } from "../../lib/rpc/relayed-socket.ts";
import type { Channel } from "./channel.ts";
import {
  INPUT_CREDIT_STEP,
  INPUT_WINDOW,
  inputCost,
  MAX_PIECE_BYTES,
  OUTPUT_WINDOW_BYTES,
  Signal,
  type ToMain,
  type ToThread,
} from "./protocol.ts";

type Callback = (error?: Error | null) => void;

interface Chunk {
  readonly chunk: Uint8Array | string;
  readonly encoding: BufferEncoding;
}

/** What all connections of one I/O thread share. */
export interface SocketOwner {
  readonly channel: Channel<ToThread, ToMain>;
  readonly accounts: SocketAccounts;
}

/**
 * The main thread's view of a connection that an I/O thread holds. It carries the plaintext, and behaves like any other
 * socket, so HTTP/2, HTTP/1.1 and the memory limits need no second implementation.
 */
export class ThreadSocket extends Socket implements RelayedSocket {
  override readonly remoteAddress: string | undefined;
  override readonly remotePort: number | undefined;
  override bytesRead = 0;
  sentBytes = 0;
  tlsPeer: TlsPeer | undefined;
  readonly #id: number;
  readonly #owner: SocketOwner;
  /** The cost of the input for which the I/O thread has no credit back yet. */
  #inputCost = 0;
  /** The part of the input window that the I/O thread gets with its first credit. */
  #withheldCredit = INPUT_WINDOW - INPUT_CREDIT_STEP;
  /** The input that arrived while the reader wanted none. It counts toward the client's memory. */
  #held: { readonly account: ConnectionAccount; bytes: number } | undefined;
  /** The output that the I/O thread has not reported as written. */
  #unwrittenBytes = 0;
  /** The rest of the current write, which the I/O thread has not got yet. */
  #unsentParts: Uint8Array[] = [];
  /** The memory of the output that waits in the I/O thread. It counts as an unsent response. */
  #backlogBytes = 0;
  #isCopying = false;
  #onWritten: Callback | undefined;
  #onFinished: Callback | undefined;

  constructor(id: number, accepted: Socket, owner: SocketOwner) {
    super();
    this.#id = id;
    this.#owner = owner;
    this.remoteAddress = accepted.remoteAddress;
    this.remotePort = accepted.remotePort;
  }

  get heldBytes(): number {
    return this.#held?.account.isClosed === false ? this.#held.bytes : 0;
  }

  onData(bytes: Uint8Array): void {
    this.bytesRead += bytes.length;
    this.#inputCost += inputCost(bytes);
    if (!this.push(bytes)) this.#hold(bytes.length);
  }

  onSignal(signal: number, value: number): void {
    switch (signal) {
      case Signal.CREDIT:
        this.#unwrittenBytes -= value;
        return this.#continueWrite();
      case Signal.SENT:
        this.sentBytes += value;
        return;
      case Signal.CHARGE:
        return this.#owner.accounts.forSocket(this).charge(value);
      case Signal.BACKLOG:
        return this.#setBacklog(value);
      case Signal.END:
        this.push(null);
        // As with any socket, the end is noticed even if nothing is reading.
        return void this.read(0);
      case Signal.FINISHED:
        return this.#onFinished?.();
      default:
        this.destroy();
    }
  }

  override _read(): void {
    this.#held?.account.charge(-this.#held.bytes);
    this.#held = undefined;
    if (this.#inputCost < INPUT_CREDIT_STEP) return;
    this.#owner.channel.sendSignal(this.#id, Signal.CREDIT, this.#inputCost + this.#withheldCredit);
    this.#withheldCredit = 0;
    this.#inputCost = 0;
  }

  override _write(chunk: Uint8Array | string, encoding: BufferEncoding, callback: Callback): void {
    this.#send([{ chunk, encoding }], callback);
  }

  override _writev(chunks: readonly Chunk[], callback: Callback): void {
    this.#send(chunks, callback);
  }

  #send(chunks: readonly Chunk[], callback: Callback): void {
    for (const { chunk, encoding } of chunks) {
      const bytes = typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk;
      if (bytes.length > 0) this.#unsentParts.push(bytes);
    }
    this.#onWritten = callback;
    this.#continueWrite();
  }

  #sendPiece(): void {
    const parts = this.#unsentParts;
    let [count, bytes] = [0, 0];
    while (count < parts.length && bytes < MAX_PIECE_BYTES) bytes += must(parts[count++]).length;
    this.#unsentParts = parts.splice(count);
    if (bytes > MAX_PIECE_BYTES) {
      const last = must(parts.pop());
      parts.push(last.subarray(0, MAX_PIECE_BYTES - bytes));
      this.#unsentParts.unshift(last.subarray(MAX_PIECE_BYTES - bytes));
    }
    this.#unwrittenBytes += Math.min(bytes, MAX_PIECE_BYTES);
    this.#isCopying = !this.#owner.channel.sendData(this.#id, parts, this.#onCopied);
  }

  override _final(callback: Callback): void {
    this.#onFinished = callback;
    this.#owner.channel.sendSignal(this.#id, Signal.END);
  }

  override _destroy(error: Error | null, callback: Callback): void {
    this.#owner.channel.sendSignal(this.#id, Signal.CLOSE);
    this.#unsentParts = [];
    const onWritten = this.#onWritten;
    this.#onWritten = undefined;
    onWritten?.(error ?? new Error("the connection is closed"));
    callback(error);
    process.nextTick(() => this.emit("close", error !== null));
  }

  #hold(bytes: number): void {
    const account = this.#owner.accounts.forSocket(this);
    // The connection gets a new account when its setup ends.
    if (this.#held?.account !== account) this.#held = { account, bytes: 0 };
    this.#held.bytes += bytes;
    account.charge(bytes);
  }

  #setBacklog(bytes: number): void {
    this.#backlogBytes = bytes;
    this.#owner.accounts.forSocket(this).setRelayed(bytes);
    this.#continueWrite();
  }

  readonly #onCopied = (): void => {
    this.#isCopying = false;
    this.#continueWrite();
  };

  /**
   * Sends the current write as far as the window allows, and completes it if that was all. While the client is behind,
   * output waits here, where watchers share an event's bytes, and not as copies in the I/O thread.
   */
  #continueWrite(): void {
    if (this.#isCopying || this.#backlogBytes > 0 || this.#unwrittenBytes > OUTPUT_WINDOW_BYTES) return;
    if (this.#unsentParts.length > 0) {
      this.#sendPiece();
      return this.#continueWrite();
    }
    const onWritten = this.#onWritten;
    this.#onWritten = undefined;
    onWritten?.();
  }
}
