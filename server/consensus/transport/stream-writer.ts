import type { ServerResponse } from "node:http";
import { must } from "../../lib/base/assert.ts";
import type { Index } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { isKvorumOnlyMessage } from "../../lib/proto/kvorum-only.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { writeChunk, type Chunk } from "./body-chunk.ts";
import { abortConnection } from "./abort-connection.ts";
import {
  encodeMessageFrame,
  encodeLinkHeartbeat,
  MSGAPP_LINK_HEARTBEAT,
  MsgAppEncoder,
  type EncodedEntries,
} from "./message-codec.ts";

/** The two streams between members: appends in etcd's msgappv2 framing, and everything else. */
export type StreamKind = "msgapp" | "message";

/** The maximum number of messages that are queued for one stream (etcd's streamBufSize). */
export const MAX_QUEUED_MESSAGES = 4096;
/** The size limit of one stream's queue. The message that exceeds the limit is the last one accepted. */
export const MAX_QUEUED_BYTES = 64 * 1024 * 1024;
/**
 * No more data is passed to the socket while this many bytes are pending in it. Writes must stay small, because
 * progress is visible only when a write completes.
 */
const SOCKET_WINDOW_BYTES = 1024 * 1024;
/** The stream is closed if the peer accepts no data for this long (etcd's connection write deadline). */
const WRITE_DEADLINE_MS = 5000;

interface Connection {
  readonly response: ServerResponse;
  readonly appendEncoder: MsgAppEncoder;
  /** Whether an etcd has opened the stream. Raft may have addressed a message to the process before it. */
  readonly isToEtcd: boolean;
  /** Called when the kernel has accepted data. */
  readonly onWritten: () => void;
}

/**
 * The sending end of a stream that a peer has opened. Messages for the peer are written to the body of the HTTP
 * response. If the peer does not read, a limited number of messages and bytes is queued, and further messages are
 * rejected.
 */
export class StreamWriter {
  readonly #kind: StreamKind;
  readonly #clock: Clock;
  readonly #onSent: (bytes: number) => void;
  readonly #onLost: (hadQueue: boolean) => void;
  #connection: Connection | undefined;
  #queue: (readonly Uint8Array[])[] = [];
  #queuedBytes = 0;
  /** Whether the last flush left messages in the queue. */
  #isBackedUp = false;
  /** The time since which the socket has had pending data without making progress. */
  #busySinceMs: number | undefined;

  constructor(options: {
    readonly kind: StreamKind;
    readonly clock: Clock;
    /** Called with the size of the messages that a flush has written to the socket. */
    readonly onSent: (bytes: number) => void;
    /** Called when either side has closed the stream. Queued messages are lost. */
    readonly onLost: (hadQueue: boolean) => void;
  }) {
    this.#kind = options.kind;
    this.#clock = options.clock;
    this.#onSent = options.onSent;
    this.#onLost = options.onLost;
  }

  get isAttached(): boolean {
    return this.#connection !== undefined;
  }

  /** Whether the socket has no pending data, so that the messages of this event-loop iteration are sent immediately. */
  get canSendNow(): boolean {
    return this.#connection?.response.writableLength === 0;
  }

  /** The bytes that are queued here or in the socket. */
  get pendingBytes(): number {
    return this.#queuedBytes + (this.#connection?.response.writableLength ?? 0);
  }

  /**
   * Starts writing to the response of a newly opened stream, and closes the previous stream. The framing state is
   * reset.
   */
  attach(response: ServerResponse, isToEtcd = false): void {
    this.#closeConnection();
    const onWritten = (): void => {
      if (this.#connection?.response !== response) return;
      this.#busySinceMs = response.writableLength > 0 ? this.#clock.monotonicMs() : undefined;
      if (this.#isBackedUp) this.flush();
    };
    this.#connection = { response, appendEncoder: new MsgAppEncoder(), isToEtcd, onWritten };
    response.on("error", () => undefined);
    response.on("close", () => {
      if (this.#connection?.response === response) this.#closeConnection();
    });
    response.socket?.setNoDelay(true);
    response.flushHeaders();
  }

  /**
   * Queues a message for the next flush. Returns false if the queue is full, if no stream is attached, or if the reader
   * must not get this message.
   */
  push(message: Message, entryCache: EncodedEntries): boolean {
    if (!this.#connection) return false;
    if (this.#connection.isToEtcd && isKvorumOnlyMessage(message)) return false;
    if (this.#queue.length >= MAX_QUEUED_MESSAGES || this.#queuedBytes >= MAX_QUEUED_BYTES) return false;
    const parts =
      this.#kind === "msgapp"
        ? this.#connection.appendEncoder.encode(message, entryCache)
        : [encodeMessageFrame(message)];
    this.#queue.push(parts);
    this.#queuedBytes += sizeOf(parts);
    return true;
  }

  /** Writes queued messages to the socket until `SOCKET_WINDOW_BYTES` are pending in it. */
  flush(): void {
    if (!this.#connection) return;
    const { response, onWritten } = this.#connection;
    let written = 0;
    while (this.#queue.length > 0 && response.writableLength < SOCKET_WINDOW_BYTES) {
      const batch = this.#takeBatch();
      written += batch.bytes;
      writeChunk(response, batch, onWritten);
    }
    this.#isBackedUp = this.#queue.length > 0;
    this.#startWriteDeadline(response);
    if (written > 0) this.#onSent(written);
  }

  /** Sends a link heartbeat to keep the stream alive. Call it every LINK_HEARTBEAT_MS. */
  heartbeat(applied: Index): void {
    // Pending data also shows the peer that the stream is alive.
    if (!this.#connection || this.#connection.response.writableLength > 0) return;
    const { response, onWritten } = this.#connection;
    const frame = this.#kind === "msgapp" ? MSGAPP_LINK_HEARTBEAT : encodeLinkHeartbeat(applied);
    writeChunk(response, { parts: [frame], bytes: frame.length }, onWritten);
    this.#startWriteDeadline(response);
  }

  /** Restarts the write deadline after a process pause. */
  afterPause(): void {
    if (this.#busySinceMs !== undefined) this.#busySinceMs = this.#clock.monotonicMs();
  }

  /** Closes the stream if the peer has not read for too long. */
  checkDeadline(): void {
    if (this.#busySinceMs !== undefined && this.#clock.monotonicMs() - this.#busySinceMs > WRITE_DEADLINE_MS)
      this.#closeConnection();
  }

  close(): void {
    this.#closeConnection();
  }

  #closeConnection(): void {
    const { response } = this.#connection ?? {};
    if (!response) return;
    const hadQueue = this.pendingBytes > 0;
    this.#connection = undefined;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#busySinceMs = undefined;
    if (response.socket) abortConnection(response.socket);
    response.destroy();
    this.#onLost(hadQueue);
  }

  /**
   * Removes frames from the front of the queue until their total size reaches `SOCKET_WINDOW_BYTES` or the queue is
   * empty.
   */
  #takeBatch(): Chunk {
    const parts: Uint8Array[] = [];
    let count = 0;
    let bytes = 0;
    while (count < this.#queue.length && bytes < SOCKET_WINDOW_BYTES) {
      const frame = must(this.#queue[count++]);
      bytes += sizeOf(frame);
      for (const part of frame) parts.push(part);
    }
    this.#queue = this.#queue.slice(count);
    this.#queuedBytes -= bytes;
    return { parts, bytes };
  }

  #startWriteDeadline(response: ServerResponse): void {
    if (response.writableLength > 0) this.#busySinceMs ??= this.#clock.monotonicMs();
  }
}

function sizeOf(parts: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const part of parts) bytes += part.length;
  return bytes;
}
