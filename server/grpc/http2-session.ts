import type { Socket } from "node:net";
import { plainBytes } from "../base/bytes.ts";
import { giveBack } from "../base/lent-buffer.ts";
import { Connection, type ConnectionLimits } from "../http2/connection.ts";
import type { RequestEvents } from "../http2/request-events.ts";
import type { Streams } from "../http2/streams.ts";
import { CallAccount } from "../memory/call-account.ts";
import type { ClientMemory } from "../memory/client-memory.ts";
import type { ConnectionAccount } from "../memory/connection-account.ts";
import { after } from "../timers/after.ts";
import { InputTurns, SHARE_MS, type InputOwner } from "./input-turns.ts";
import type { SocketAccounts } from "./socket-accounts.ts";

/** Requests, and parts of them, that a connection may bring into one turn of the event loop. */
const MAX_EVENTS_A_TURN = 64;
/**
 * How long the answer to a ping may wait for that of a request. grpc-go pings after every answer, to size its windows:
 * answered at once, pings were half of all writes.
 */
export const PING_PATIENCE_MS = 20;
/** How long a client may take to hang up after its last answer. Closing at once could cost it what it has not read yet. */
const GOODBYE_MS = 1000;
/** How long it may take to read that answer. */
const LAST_ANSWER_MS = 30_000;

const turns = new InputTurns();

export interface SessionParts<Owner> {
  readonly socket: Socket;
  readonly limits: ConnectionLimits;
  readonly events: RequestEvents<Owner>;
  /** Runs a task as this client's work, regardless of what triggered it. */
  readonly guarded: (task: () => void) => void;
  readonly accounts: SocketAccounts;
}

/**
 * Joins an HTTP/2 connection to its socket. What all requests have to say in one turn of the event loop leaves in one write;
 * a socket that takes nothing more slows down whoever answers, and in the end the client itself.
 */
export class Http2Session<Owner> implements InputOwner {
  readonly socket: Socket;
  readonly streams: Streams<Owner>;
  isDear = false;
  readonly #connection: Connection<Owner>;
  readonly #memory: ClientMemory;
  readonly #account: ConnectionAccount;
  #isFlushComing = false;
  #isLateFlushComing = false;
  /** There is input left that `advance` has not come to. */
  #isBehind = false;
  /** For its turn among all connections. */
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
    // Not at once: a client that reads quickly would never let go of this turn.
    socket.on("drain", () => this.flushSoon());
    // A client that says no more hears no more, as with Go.
    socket.on("end", () => this.#close());
    socket.on("close", () => this.#close());
    this.flushSoon();
  }

  /** Response bytes that wait for the client. */
  get waitingBytes(): number {
    return this.streams.sender.waitingBytes;
  }

  /** Opens the account of a request that holds `bytes` at first. */
  openCall(bytes: number): CallAccount {
    const account = new CallAccount(this.#memory, this.#account);
    account.keep(bytes);
    return account;
  }

  /** Call this after writing to `streams`. The output leaves at the end of this event-loop iteration. */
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

  /** Called by the turn's end. */
  flushNow(): void {
    this.#isFlushComing = false;
    this.#guarded(this.#flush);
  }

  #receive(chunk: Buffer): void {
    // A destroyed socket cannot be paused, and hands on all that it had read.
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
    if (!this.#isWaiting && !isItsTurn && !turns.hasRoom(nowMs)) {
      this.#isWaiting = true;
      turns.wait(this);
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

  /** True: input is left. */
  #readShare(startMs: number): boolean {
    this.isDear = false;
    for (let events = 0; events < MAX_EVENTS_A_TURN && !this.isDear; events++) {
      if (!this.#connection.advance(startMs, 1)) return false;
      this.isDear = performance.now() - startMs >= SHARE_MS;
    }
    return true;
  }

  /** The timer is not cancelled when an answer comes first, which is the rule: that would cost as much as it saves. */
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

  /** What a full socket has not taken may be the end of a large answer, and keeps all of that in memory. */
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

  /** What is left is little: no request is under way any more. */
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

  /** The requests of a connection that is gone hear of it in portions. */
  #tellMore(): void {
    if (this.#connection.tellMore()) setImmediate(() => this.#guarded(() => this.#tellMore()));
  }
}

/** For the last write that has views on borrowed buffers. After a failure nobody knows who still reads them. */
function givingBack(spent: readonly Uint8Array[]): (error?: Error | null) => void {
  return (error) => {
    if (!error) for (const bytes of spent) giveBack(bytes);
  };
}

/** One function for all, so that a turn's end makes no closure. */
function flush(session: { flushNow(): void }): void {
  session.flushNow();
}
