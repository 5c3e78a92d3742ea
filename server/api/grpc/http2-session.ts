import type { Socket } from "node:net";
import { plainBytes } from "../../lib/base/bytes.ts";
import { releaseBuffer } from "../../lib/base/buffer-pool.ts";
import { Connection, type ConnectionLimits } from "../http2/connection.ts";
import type { RequestEvents } from "../http2/request-events.ts";
import type { Streams } from "../http2/streams.ts";
import { CallAccount } from "../../lib/memory/call-account.ts";
import type { ClientMemory } from "../../lib/memory/client-memory.ts";
import type { ConnectionAccount } from "../../lib/memory/connection-account.ts";
import { TINY_BYTES } from "../../lib/memory/client-limits.ts";
import { inputScheduler, outputScheduler } from "../../lib/scheduling/connection-schedulers.ts";
import type { ScheduledConnection } from "../../lib/scheduling/input-scheduler.ts";
import { CONNECTION_INPUT_MS, NEW_CONNECTION_TURNS } from "../../lib/scheduling/limits.ts";
import type { WritingConnection } from "../../lib/scheduling/output-scheduler.ts";
import { after } from "../../lib/timers/after.ts";
import { PREFIX_BYTES } from "./message-reader.ts";
import type { SocketAccounts } from "./listener/socket-accounts.ts";

/**
 * The maximum number of requests, or parts of requests, that one connection processes before it yields to other
 * connections.
 */
const MAX_EVENTS_PER_ITERATION = 64;
/** A ping's ACK may be delayed this long, and then until the next beat (see `Connection.hasDelayedPingAck`). */
const PING_ACK_DELAY_MS = 50;
/** How long a client has to disconnect after its last response. Closing immediately could discard its unread data. */
const LINGER_MS = 1000;
/** How long a client has to read that last response. */
const LAST_RESPONSE_TIMEOUT_MS = 30_000;

/** The stream window of a connection whose requests must wait for memory. Tiny requests still fit. */
const THROTTLED_WINDOW_BYTES = PREFIX_BYTES + TINY_BYTES;
/** The factor by which the windows of a connection with large requests grow, so that distance does not slow it. */
const WIDE_WINDOW_FACTOR = 4;

const delayedAcks: { endPingAckDelay(): void }[] = [];

export interface Http2SessionOptions<Owner> {
  readonly socket: Socket;
  readonly limits: ConnectionLimits;
  readonly events: RequestEvents<Owner>;
  /**
   * Runs a task inside an error boundary, so that a bug in the task closes only this connection, regardless of what
   * triggered the task.
   */
  readonly guarded: (task: () => void) => void;
  readonly accounts: SocketAccounts;
}

/**
 * Connects an HTTP/2 connection's protocol state to its socket. The output of all its requests in one event-loop
 * iteration is sent in one write. A full socket applies backpressure to the handlers, and eventually to the client.
 */
export class Http2Session<Owner> implements ScheduledConnection, WritingConnection {
  readonly socket: Socket;
  readonly streams: Streams<Owner>;
  /**
   * Whether the connection used its whole time budget when it last processed input. The input scheduler serves such
   * connections last.
   */
  isExpensive = false;
  readonly #connection: Connection<Owner>;
  readonly #memory: ClientMemory;
  readonly #account: ConnectionAccount;
  #isThrottled = false;
  #scheduledFlush: "ordinary" | "urgent" | undefined;
  #isPingAckScheduled = false;
  /** Whether input remains that `advance` has not processed. */
  #hasPendingInput = false;
  /** Whether the connection is queued behind other connections to process its input. */
  #isQueuedForInput = false;
  #turns = 0;
  #isPaused = false;
  /** Whether the session has stopped reading and writing, because either side has ended the connection. */
  #isEnding = false;
  #isDisconnected = false;

  readonly #guarded: (task: () => void) => void;

  constructor({ socket, limits, events, guarded, accounts }: Http2SessionOptions<Owner>) {
    this.socket = socket;
    this.#guarded = guarded;
    this.#connection = new Connection(limits, events);
    this.streams = this.#connection.streams;
    this.#memory = accounts.memory;
    this.#account = accounts.forSocket(socket);
    this.#account.ping = () => {
      this.flushSoon();
      return this.#connection.ping();
    };
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    // The flush is deferred, because a client that reads quickly would otherwise keep this event-loop iteration from
    // ending.
    socket.on("drain", () => this.flushSoon());
    // As in Go, a client that half-closes its socket gets no more responses. `#close` ends the socket, instead of Node.
    socket.allowHalfOpen = true;
    socket.on("end", () => this.#onDisconnect());
    socket.on("close", () => this.#onDisconnect());
    this.flushSoon();
  }

  get isNew(): boolean {
    return this.#turns < NEW_CONNECTION_TURNS && !this.#isDisconnected;
  }

  /** Opens an account that tracks one request's memory as part of the connection's total. */
  openCall(): CallAccount {
    return new CallAccount(this.#memory, this.#account);
  }

  /**
   * Schedules a flush for the end of this event-loop iteration, or of a later one if many connections have output. Call
   * this after writing to `streams`.
   */
  flushSoon(isUrgent = false): void {
    if (this.streams.sender.queueMemoryBytes > this.#account.bufferedBytes) this.#updateAccount();
    if (isUrgent ? this.#scheduledFlush === "urgent" : this.#scheduledFlush !== undefined) return;
    this.#scheduledFlush = isUrgent ? "urgent" : "ordinary";
    outputScheduler.add(this, isUrgent);
  }

  /** Advances the connection's timeouts. Call this once a second. */
  tick(): void {
    // For thousands of idle connections, entering the error boundary would cost more than the tick.
    if (this.#connection.tickIfQuiet()) return;
    this.#guarded(() => {
      this.#connection.tick();
      if (this.#connection.hasOutput || this.#connection.isFinished) this.flushSoon();
    });
  }

  /** Lets running requests finish and accepts no new ones. */
  drain(): void {
    this.#connection.drain();
    this.flushSoon();
  }

  /** Sends the pending output. The output scheduler calls this. */
  flushNow(): void {
    if (this.#scheduledFlush === undefined) return;
    this.#scheduledFlush = undefined;
    this.#guarded(this.#flush);
  }

  #receive(chunk: Buffer): void {
    // A destroyed socket cannot be paused, and still emits everything that it had read.
    if (this.#isEnding || this.socket.destroyed) return;
    this.#connection.receive(plainBytes(chunk));
    if (this.#hasPendingInput) this.#updatePause();
    else this.#advance();
    if (this.#hasPendingInput && this.streams.hasHadUrgent) inputScheduler.waitUrgently(this);
  }

  /** Processes only the input of urgent streams. The rest keeps waiting. */
  readUrgentNow(): void {
    if (this.socket.destroyed || this.#isEnding) return;
    this.#guarded(() => {
      const startMs = performance.now();
      let events = this.#connection.moveUrgentFirst();
      for (; events > 0 && performance.now() - startMs < CONNECTION_INPUT_MS; events--)
        this.#connection.advance(startMs, 1);
      if (events > 0) inputScheduler.waitUrgently(this);
      this.#updatePause();
    });
  }

  /** Processes the pending input. The input scheduler calls this when the connection reaches the front of its queue. */
  readNow(): void {
    this.#isQueuedForInput = false;
    if (this.#isDisconnected) this.#guarded(() => this.#close());
    else if (!this.socket.destroyed && !this.#isEnding) this.#guarded(() => this.#advance(true));
  }

  #advance(isScheduled = false): void {
    const nowMs = performance.now();
    if (!this.#isQueuedForInput && !isScheduled && !inputScheduler.hasTime(nowMs)) {
      this.#isQueuedForInput = true;
      inputScheduler.wait(this);
    }
    const isQueued = this.#isQueuedForInput;
    const hasPendingInput = isQueued || this.#processInput(nowMs);
    this.#updateAccount();
    this.#updateWindows();
    this.#hasPendingInput = hasPendingInput;
    this.#updatePause();
    if (this.#connection.hasDelayedPingAck) this.#schedulePingAck();
    if ((hasPendingInput && !isQueued) || this.#connection.isFinished || this.#connection.hasOutput) this.flushSoon();
  }

  /**
   * Shrinks the stream window while the connection's requests wait for memory, because each new stream may send a whole
   * window unasked. Pausing the socket would also stop lease renewals, and the requests that have been admitted.
   * Otherwise, widens the windows once the budget grants that.
   */
  #updateWindows(): void {
    if (this.#connection.isFinished) return;
    const { uploads } = this.#memory;
    const isThrottled = this.#isThrottled ? uploads.isBusy : uploads.holdsBack(this.#account);
    if (!isThrottled && uploads.grantWideWindows(this.#account)) this.#connection.widenWindows(WIDE_WINDOW_FACTOR);
    else if (isThrottled !== this.#isThrottled)
      this.streams.announceWindow(isThrottled ? THROTTLED_WINDOW_BYTES : this.streams.fullWindowBytes);
    this.#isThrottled = isThrottled;
  }

  #updatePause(): void {
    const isPaused = this.#hasPendingInput && !this.#connection.readsAhead;
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.socket.pause();
    else this.socket.resume();
  }

  /**
   * Processes input until it is used up, or until the connection reaches its event limit or time limit. Returns true if
   * input may remain.
   */
  #processInput(startMs: number): boolean {
    this.isExpensive = false;
    this.#turns++;
    for (let events = 0; events < MAX_EVENTS_PER_ITERATION && !this.isExpensive; events++) {
      if (!this.#connection.advance(startMs, 1)) return false;
      this.isExpensive = performance.now() - startMs >= CONNECTION_INPUT_MS;
    }
    return true;
  }

  /** All connections share one timer, because waking up for each ACK would cost more than writing it. */
  #schedulePingAck(): void {
    if (this.#isPingAckScheduled) return;
    this.#isPingAckScheduled = true;
    if (delayedAcks.push(this) === 1) after(PING_ACK_DELAY_MS, endAckDelays, { isRough: true });
  }

  endPingAckDelay(): void {
    this.#isPingAckScheduled = false;
    this.#connection.endPingAckDelay();
    if (this.#connection.hasOutput) this.flushSoon();
  }

  readonly #flush = (): void => {
    if (this.socket.destroyed || this.#isEnding) return;
    if (this.#connection.isFinished) {
      this.#end();
      return;
    }
    if (this.socket.writableNeedDrain) return;
    this.#updateAccount();
    this.#write();
    this.#updateAccount();
    if (this.#connection.hasOutput) this.flushSoon();
    if (this.#hasPendingInput) this.#advance();
  };

  /**
   * Reports the connection's buffered input and output to its memory account. While the socket's buffer is full, the
   * reported output does not decrease: the unsent bytes may be the end of a large response, and they keep that whole
   * response in memory.
   */
  #updateAccount(): void {
    const { socket } = this;
    const socketBufferedBytes = socket.writableNeedDrain
      ? Math.max(this.#account.bufferedBytes, socket.writableLength)
      : 0;
    this.#account.setBuffered(
      Math.max(socketBufferedBytes, this.streams.sender.queueMemoryBytes),
      this.#connection.unparsedBytes,
    );
  }

  #write(): void {
    let parts = this.#connection.takeOutput();
    while (this.streams.sender.isReady && outputScheduler.takeExtraBatch())
      parts = parts.concat(this.#connection.takeOutput());
    const pooledBuffers = this.streams.sender.takeSentPooledBuffers();
    if (parts.length > 1) this.socket.cork();
    let remainingParts = parts.length;
    for (const part of parts)
      this.socket.write(part, --remainingParts === 0 && pooledBuffers ? releaseAfterWrite(pooledBuffers) : undefined);
    if (parts.length > 1) this.socket.uncork();
  }

  /** Writes the remaining output and closes the socket. Little remains, because no request is in progress. */
  #end(): void {
    this.#isEnding = true;
    while (this.#connection.hasOutput) this.#write();
    const { socket } = this;
    const destroySocket = (): void => void socket.destroy();
    const timeout = after(LAST_RESPONSE_TIMEOUT_MS, destroySocket, { keepsAlive: false });
    socket.once("close", () => timeout.cancel());
    socket.end(() => after(LINGER_MS, destroySocket, { keepsAlive: false }));
    socket.resume();
  }

  /** Closing takes its turn like input, because thousands of clients may disconnect at once. */
  #onDisconnect(): void {
    if (this.#isDisconnected) return;
    this.#isDisconnected = true;
    this.#isEnding = true;
    if (inputScheduler.hasTime(performance.now())) this.#close();
    else inputScheduler.wait(this);
  }

  #close(): void {
    if (this.socket.writable) this.socket.end();
    if (!this.#connection.isFinished) this.#connection.close();
    this.#cancelRemainingRequests();
  }

  /** Cancels the requests of a closed connection, one batch in each event-loop iteration. */
  #cancelRemainingRequests(): void {
    if (this.#connection.cancelNextBatch()) setImmediate(() => this.#guarded(() => this.#cancelRemainingRequests()));
  }
}

function endAckDelays(): void {
  for (const session of delayedAcks.splice(0)) session.endPingAckDelay();
}

/**
 * Creates the callback for the last write that references pooled buffers. The callback returns the buffers to the pool.
 * After a failed write it does not, because they may still be in use.
 */
function releaseAfterWrite(pooledBuffers: readonly Uint8Array[]): (error?: Error | null) => void {
  return (error) => {
    if (!error) for (const bytes of pooledBuffers) releaseBuffer(bytes);
  };
}
