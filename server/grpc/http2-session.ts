import type { Socket } from "node:net";
import { plainBytes } from "../base/bytes.ts";
import { giveBack } from "../base/lent-buffer.ts";
import { Connection, type ConnectionLimits } from "../http2/connection.ts";
import type { RequestEvents } from "../http2/request-events.ts";
import type { Streams } from "../http2/streams.ts";
import { CallAccount } from "../memory/call-account.ts";
import type { ClientMemory } from "../memory/client-memory.ts";
import type { ConnectionAccount } from "../memory/connection-account.ts";
import { InputScheduler, type InputOwner } from "../scheduling/input-scheduler.ts";
import { CONNECTION_INPUT_MS } from "../scheduling/limits.ts";
import { after } from "../timers/after.ts";
import { eventLoop } from "../timers/event-loop.ts";
import type { SocketAccounts } from "./socket-accounts.ts";

/** The most requests, or parts of requests, that one connection may process in one event-loop iteration. */
const MAX_EVENTS_A_TURN = 64;
/**
 * How long a ping's ACK may wait, so that it can share a write with a response. grpc-go pings after every response to
 * size its windows, and immediate ACKs would make up half of all writes.
 */
export const PING_PATIENCE_MS = 20;
/** How long a client has to disconnect after its last response. Closing immediately could discard its unread data. */
const GOODBYE_MS = 1000;
/** How long a client has to read that last response. */
const LAST_ANSWER_MS = 30_000;

const scheduler = new InputScheduler(eventLoop);

export interface SessionParts<Owner> {
  readonly socket: Socket;
  readonly limits: ConnectionLimits;
  readonly events: RequestEvents<Owner>;
  /** Runs a task as this client's work, regardless of what triggered it. */
  readonly guarded: (task: () => void) => void;
  readonly accounts: SocketAccounts;
}

/**
 * Connects an HTTP/2 connection's protocol state to its socket. The output of all its requests in one event-loop
 * iteration is sent in one write. A full socket applies backpressure to the handlers, and eventually to the client.
 */
export class Http2Session<Owner> implements InputOwner {
  readonly socket: Socket;
  readonly streams: Streams<Owner>;
  isExpensive = false;
  readonly #connection: Connection<Owner>;
  readonly #memory: ClientMemory;
  readonly #account: ConnectionAccount;
  #isFlushComing = false;
  #isLateFlushComing = false;
  /** Whether input remains that `advance` has not processed. */
  #isBehind = false;
  /** Whether the connection is queued behind other connections to process its input. */
  #isWaiting = false;
  #isEnding = false;

  readonly #guarded: (task: () => void) => void;

  constructor({ socket, limits, events, guarded, accounts }: SessionParts<Owner>) {
    this.socket = socket;
    this.#guarded = guarded;
    this.#connection = new Connection(limits, events);
    this.streams = this.#connection.streams;
    this.#memory = accounts.memory;
    this.#account = accounts.of(socket);
    this.streams.sender.maxCountedBytes = accounts.memory.maxCountedBytes;
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    // Deferred, because a client that reads quickly would otherwise keep this event-loop iteration from ending.
    socket.on("drain", () => this.flushSoon());
    // As in Go, a client that half-closes its socket gets no more responses.
    socket.on("end", () => this.#close());
    socket.on("close", () => this.#close());
    this.flushSoon();
  }

  /** The response bytes that are waiting to be sent to the client. */
  get waitingBytes(): number {
    return this.streams.sender.waitingBytes;
  }

  /** Opens the memory account of a request, with an initial charge of `bytes`. */
  openCall(bytes: number): CallAccount {
    const account = new CallAccount(this.#memory, this.#account);
    account.keep(bytes);
    return account;
  }

  /** Call this after writing to `streams`. The output is sent at the end of this event-loop iteration. */
  flushSoon(): void {
    if (this.streams.sender.heldBytes > this.#account.unsentBytes) this.#count();
    if (this.#isFlushComing) return;
    this.#isFlushComing = true;
    setImmediate(flush, this);
  }

  /** Called once a second. */
  tick(): void {
    this.#connection.tick();
    if (this.#connection.hasOutput || this.#connection.isOver) this.flushSoon();
  }

  /** Lets running requests finish and accepts no new ones. */
  drain(): void {
    this.#connection.drain();
    this.flushSoon();
  }

  /** Sends the pending output. Called at the end of the event-loop iteration. */
  flushNow(): void {
    this.#isFlushComing = false;
    this.#guarded(this.#flush);
  }

  #receive(chunk: Buffer): void {
    // A destroyed socket cannot be paused, and still emits everything that it had read.
    if (this.#isEnding || this.socket.destroyed) return;
    this.#connection.receive(plainBytes(chunk));
    this.#advance();
  }

  readNow(): void {
    this.#isWaiting = false;
    if (!this.socket.destroyed && !this.#isEnding) this.#guarded(() => this.#advance(true));
  }

  #advance(isItsTurn = false): void {
    const nowMs = performance.now();
    if (!this.#isWaiting && !isItsTurn && !scheduler.hasTime(nowMs)) {
      this.#isWaiting = true;
      scheduler.wait(this);
    }
    const isStopped = this.#isWaiting;
    const isBehind = isStopped || this.#readShare(nowMs);
    this.#count();
    if (isBehind !== this.#isBehind) {
      this.#isBehind = isBehind;
      if (isBehind) this.socket.pause();
      else this.socket.resume();
    }
    if ((isBehind && !isStopped) || this.#connection.isOver) this.flushSoon();
    else if (this.#connection.canOutputWait) this.#flushLater();
    else if (this.#connection.hasOutput) this.flushSoon();
  }

  /** Processes this connection's share of input for one event-loop iteration. Returns true if input remains. */
  #readShare(startMs: number): boolean {
    this.isExpensive = false;
    for (let events = 0; events < MAX_EVENTS_A_TURN && !this.isExpensive; events++) {
      if (!this.#connection.advance(startMs, 1)) return false;
      this.isExpensive = performance.now() - startMs >= CONNECTION_INPUT_MS;
    }
    return true;
  }

  /**
   * Schedules a flush for output that can wait. Usually a response is sent first, but the timer is not canceled then,
   * because that would cost as much as it saves.
   */
  #flushLater(): void {
    if (this.#isLateFlushComing) return;
    this.#isLateFlushComing = true;
    after(PING_PATIENCE_MS, this.#flushWhatWaits, { keepsAlive: false });
  }

  readonly #flushWhatWaits = (): void => {
    this.#isLateFlushComing = false;
    if (this.#connection.hasOutput) this.flushSoon();
  };

  readonly #flush = (): void => {
    if (this.socket.destroyed || this.#isEnding) return;
    if (this.#connection.isOver) {
      this.#end();
      return;
    }
    if (this.socket.writableNeedDrain) return;
    this.#count();
    this.#write();
    this.#count();
    if (this.#connection.hasOutput) this.flushSoon();
    if (this.#isBehind) this.#advance();
  };

  /**
   * Updates the connection's memory account. The unsent bytes in a full socket may be the end of a large response, and
   * they keep all of that response in memory.
   */
  #count(): void {
    const { socket } = this;
    const inSocket = socket.writableNeedDrain ? Math.max(this.#account.unsentBytes, socket.writableLength) : 0;
    this.#account.setBuffered(Math.max(inSocket, this.streams.sender.heldBytes), this.#connection.unparsedBytes);
  }

  #write(): void {
    const parts = this.#connection.take();
    const spent = this.streams.sender.takeSpent();
    if (parts.length > 1) this.socket.cork();
    let left = parts.length;
    for (const part of parts) this.socket.write(part, --left === 0 && spent ? givingBack(spent) : undefined);
    if (parts.length > 1) this.socket.uncork();
  }

  /** Writes the remaining output and closes the socket. Little remains, because no request is in progress. */
  #end(): void {
    this.#isEnding = true;
    while (this.#connection.hasOutput) this.#write();
    const { socket } = this;
    const hangUp = (): void => void socket.destroy();
    const patience = after(LAST_ANSWER_MS, hangUp, { keepsAlive: false });
    socket.once("close", () => patience.cancel());
    socket.end(() => after(GOODBYE_MS, hangUp, { keepsAlive: false }));
    socket.resume();
  }

  #close(): void {
    if (!this.#connection.isOver) this.#connection.close();
    this.#tellMore();
  }

  /** Notifies the requests of a closed connection, a portion in each event-loop iteration. */
  #tellMore(): void {
    if (this.#connection.tellMore()) setImmediate(() => this.#guarded(() => this.#tellMore()));
  }
}

/**
 * The callback of the last write that references pooled buffers: it returns them to the pool. After a failed write they
 * are not returned, because they may still be in use.
 */
function givingBack(spent: readonly Uint8Array[]): (error?: Error | null) => void {
  return (error) => {
    if (!error) for (const bytes of spent) giveBack(bytes);
  };
}

/** Shared by all sessions, so that scheduling a flush allocates no closure. */
function flush(session: { flushNow(): void }): void {
  session.flushNow();
}
