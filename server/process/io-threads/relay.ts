import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { isBorrowedBuffer, releaseBuffer } from "../../lib/base/buffer-pool.ts";
import { freeNow } from "../../lib/base/free-now.ts";
import { isSendBufferFull, sentBytes } from "../../api/grpc/listener/sent-bytes.ts";
import { collectYoungAfter } from "../../lib/v8/young-collection.ts";
import { POLL_MS, MIN_PROGRESS_BYTES } from "../../lib/memory/client-limits.ts";
import { after, every, type RunningTimer } from "../../lib/timers/after.ts";
import type { Channel } from "./channel.ts";
import { InputThrottle } from "./input-throttle.ts";
import { INPUT_CREDIT_STEP, inputCost, OUTPUT_WINDOW_BYTES, Signal, type ToMain, type ToThread } from "./protocol.ts";
import { separateLargeWrites } from "./separate-writes.ts";

/** How long a socket that the main thread has closed may still pass its last writes to the kernel. */
const CLOSE_DELAY_MS = 20;
/** An estimate of the memory that a waiting chunk takes besides its bytes. */
const CHUNK_OVERHEAD_BYTES = 512;

/** Runs on an I/O thread, and passes the plaintext of one established connection to and from its `ThreadSocket`. */
export class Relay {
  /** The relays that have written since the last report of progress, or that still have output. */
  static readonly #writing = new Set<Relay>();
  static #progressTimer: RunningTimer | undefined;
  static readonly #throttle = new InputThrottle();
  readonly #id: number;
  readonly #socket: Socket;
  readonly #channel: Channel<ToMain, ToThread>;
  #inputCredit = INPUT_CREDIT_STEP;
  /** The chunks that wait for space in the ring. */
  #waitingChunks = 0;
  /** The output that has been written, and that the main thread has no credit for yet. */
  #writtenBytes = 0;
  #reportedSentBytes = 0;
  /** The memory that the unfinished writes keep alive. */
  #backlogBytes = 0;
  #reportedBacklogBytes = 0;
  /** The chunks of failed writes that have a buffer to themselves. */
  readonly #abandoned: Uint8Array[] = [];

  constructor(id: number, socket: Socket, channel: Channel<ToMain, ToThread>) {
    this.#id = id;
    this.#socket = socket;
    this.#channel = channel;
    // The main thread decides what a half-close means.
    socket.allowHalfOpen = true;
    if (socket instanceof TLSSocket) separateLargeWrites(socket);
    Relay.#throttle.add(socket);
    socket.on("data", (bytes: Buffer) => this.#onInput(bytes));
    socket.once("end", () => channel.sendSignal(id, Signal.END));
    socket.once("close", () => this.#onClose());
  }

  write(bytes: Uint8Array): void {
    const { length } = bytes;
    const isPooled = isBorrowedBuffer(bytes);
    if (!isPooled) collectYoungAfter(length);
    // A small chunk is part of a slab that other connections share, and would keep all of it alive while it waits.
    const mustCopy = this.#socket.writableLength > 0 && !isPooled;
    const chunk = mustCopy ? new Uint8Array(bytes) : bytes;
    // TLS keeps the ciphertext too.
    const memoryBytes =
      chunk.buffer.byteLength + CHUNK_OVERHEAD_BYTES + (this.#socket instanceof TLSSocket ? length : 0);
    this.#backlogBytes += memoryBytes;
    this.#socket.write(chunk, (error) => {
      if (error && (mustCopy || isPooled)) this.#abandoned.push(chunk);
      if (error) return;
      releaseBuffer(chunk);
      this.#backlogBytes -= memoryBytes;
      this.#reportBacklog();
      this.#onWritten(length);
    });
    this.#reportBacklog();
    Relay.#writing.add(this);
    Relay.#progressTimer ??= every(POLL_MS, Relay.#reportProgress);
  }

  onSignal(signal: number, value: number): void {
    const socket = this.#socket;
    if (signal === Signal.CREDIT) {
      this.#inputCredit += value;
      this.#resumeIfAllowed();
    } else if (signal === Signal.END) socket.end(() => this.#channel.sendSignal(this.#id, Signal.FINISHED));
    else if (socket.writableLength === 0) socket.destroy();
    else after(CLOSE_DELAY_MS, () => socket.destroy());
  }

  /** The main thread stops counting a closed connection's backlog at once, but a major collection here may be far off. */
  #onClose(): void {
    Relay.#writing.delete(this);
    setImmediate(() => this.#abandoned.splice(0).forEach(freeNow));
  }

  #onInput(bytes: Buffer): void {
    collectYoungAfter(bytes.length);
    const cost = inputCost(bytes);
    this.#inputCredit -= cost;
    if (!this.#channel.sendData(this.#id, [bytes], () => this.#onCopied(cost))) {
      this.#waitingChunks++;
      Relay.#throttle.onWaiting(this.#socket, cost);
    }
    if (this.#inputCredit <= 0 || this.#waitingChunks > 0) this.#socket.pause();
  }

  #onCopied(cost: number): void {
    this.#waitingChunks--;
    Relay.#throttle.onCopied(cost);
    this.#resumeIfAllowed();
  }

  #resumeIfAllowed(): void {
    if (this.#inputCredit > 0 && this.#waitingChunks === 0 && this.#socket.isPaused()) this.#socket.resume();
  }

  /** Returns credit in large steps, because each signal may wake the main thread. */
  #onWritten(bytes: number): void {
    this.#writtenBytes += bytes;
    if (this.#writtenBytes < OUTPUT_WINDOW_BYTES / 2 || this.#socket.writableLength > OUTPUT_WINDOW_BYTES) return;
    this.#channel.sendSignal(this.#id, Signal.CREDIT, this.#writtenBytes);
    this.#writtenBytes = 0;
  }

  /** A write that the kernel accepts at once is not reported, so a client that keeps up causes no signal. */
  #reportBacklog(): void {
    const bytes = this.#backlogBytes > 0 && isSendBufferFull(this.#socket) ? this.#backlogBytes : 0;
    if (bytes !== this.#reportedBacklogBytes) this.#channel.sendSignal(this.#id, Signal.BACKLOG, bytes);
    this.#reportedBacklogBytes = bytes;
  }

  #reportSent(): void {
    const bytes = sentBytes(this.#socket) - this.#reportedSentBytes;
    if (bytes < MIN_PROGRESS_BYTES) return;
    this.#reportedSentBytes += bytes;
    this.#channel.sendSignal(this.#id, Signal.SENT, bytes);
  }

  /** The main thread needs these reports to tell a slow client from one that has stalled. */
  static #reportProgress(this: void): void {
    for (const relay of Relay.#writing) {
      relay.#reportSent();
      relay.#reportBacklog();
      if (relay.#socket.writableLength === 0) Relay.#writing.delete(relay);
    }
    if (Relay.#writing.size > 0) return;
    Relay.#progressTimer?.cancel();
    Relay.#progressTimer = undefined;
  }
}
