import type { Socket } from "node:net";
import { must } from "../base/assert.ts";
import { MAX_EVENTS_A_TURN } from "../grpc/http2-session.ts";
import type { AnswerStreams, Session, SessionParts } from "../grpc/session.ts";
import { PART_BYTES } from "../http2/data-sender.ts";
import type { ErrorCode } from "../http2/error-code.ts";
import type { HeaderField } from "../http2/header-field.ts";
import { RequestHeaders } from "../http2/request-headers.ts";
import { Stream } from "../http2/stream.ts";
import { CallAccount } from "../rpc/call-account.ts";
import type { ConnectionAccount } from "../rpc/connection-account.ts";
import type { Tell } from "./mailbox.ts";
import { FREQUENT_FIELDS, WINDOW_BYTES, type Counters, type NewHeaders, type Orders, type Reports } from "./records.ts";

export type SessionReports = Pick<Reports, "counted" | "request" | "data" | "lastData" | "givenUp" | "sent">;

/**
 * The member's side of an HTTP/2 connection whose frames are in another thread. An answer waits, and is counted, until that thread says
 * that it has left. A stream's `sendWindow` is what may still go to that thread.
 */
export class DistantSession<Owner> implements Session<Owner>, AnswerStreams<Owner>, SessionReports {
  readonly socket: Socket;
  readonly streams: AnswerStreams<Owner> = this;
  readonly givesBack = false;
  waitingBytes = 0;
  readonly #parts: SessionParts<Owner>;
  readonly #tell: Tell<Orders>;
  readonly #account: ConnectionAccount;
  readonly #open = new Map<number, Stream<Owner>>();
  readonly #knownHeaders: RequestHeaders[] = [];
  /** What answers take in both threads: a part stays whole here until its last byte is passed on. */
  #heldBytes = 0;
  #buffered: Pick<Counters, "unsent" | "unparsed"> = { unsent: 0, unparsed: 0 };

  constructor(parts: SessionParts<Owner>, tell: Tell<Orders>) {
    this.socket = parts.socket;
    this.#parts = parts;
    this.#tell = tell;
    this.#account = parts.accounts.of(parts.socket);
    parts.socket.once("close", this.#giveUpAll);
    tell("serve", parts.limits);
  }

  openCall(bytes: number): CallAccount {
    const account = new CallAccount(this.#parts.accounts.memory, this.#account);
    account.keep(bytes);
    return account;
  }

  flushSoon(): void {
    this.#count();
  }

  tick(): void {
    this.#tell("tick");
  }

  drain(): void {
    this.#tell("drain");
  }

  respond({ id }: Stream<Owner>, headers: readonly HeaderField[]): void {
    if (this.#open.has(id)) this.#tell("respond", packed(headers), id);
  }

  send(stream: Stream<Owner>, bytes: Uint8Array): void {
    if (bytes.length === 0 || !this.#open.has(stream.id)) return;
    stream.waitingBytes += bytes.length;
    this.waitingBytes += bytes.length;
    if (!stream.waiting && bytes.length <= stream.sendWindow) return this.#pass(stream, bytes);
    (stream.waiting ??= []).push(bytes);
    this.#heldBytes += this.#costOf(bytes);
    this.#pump(stream);
  }

  end(stream: Stream<Owner>, trailers: readonly HeaderField[]): void {
    if (!this.#open.has(stream.id)) return;
    stream.isAnswerOver = true;
    stream.trailers = trailers;
    this.#pump(stream);
  }

  consumed({ id }: Stream<Owner>, bytes: number): void {
    this.#tell("consumed", bytes, id);
  }

  reset(stream: Stream<Owner>, code: ErrorCode): void {
    if (this.#drop(stream)) this.#tell("reset", code, stream.id);
  }

  breakOff(stream: Stream<Owner>, code: ErrorCode): void {
    this.reset(stream, code);
    this.#parts.events.onReset(stream);
  }

  counted(counters: Counters): void {
    this.#buffered = counters;
    this.#count();
  }

  request(headers: NewHeaders | number, id: number): void {
    const stream = new Stream<Owner>(id, WINDOW_BYTES, 0);
    this.#open.set(id, stream);
    const known = typeof headers === "number" ? must(this.#knownHeaders[headers]) : this.#learn(headers);
    this.#parts.events.onRequest(stream, known, false);
  }

  data(bytes: Uint8Array, id: number, isEnd = false): void {
    const stream = this.#open.get(id);
    if (stream) this.#parts.events.onData(stream, bytes, isEnd);
  }

  lastData(bytes: Uint8Array, id: number): void {
    this.data(bytes, id, true);
  }

  givenUp(_: undefined, id: number): void {
    const stream = this.#open.get(id);
    if (stream && this.#drop(stream)) this.#parts.events.onReset(stream);
  }

  sent(bytes: number, id: number): void {
    const stream = this.#open.get(id);
    if (!stream) return;
    stream.sendWindow += bytes;
    stream.waitingBytes -= bytes;
    this.waitingBytes -= bytes;
    this.#heldBytes -= bytes;
    this.#pump(stream);
    this.#count();
  }

  #learn({ fields, isTruncated, slot }: NewHeaders): RequestHeaders {
    const headers = new RequestHeaders(fields, isTruncated);
    if (slot !== undefined) this.#knownHeaders[slot] = headers;
    return headers;
  }

  /** Passes on what the window takes, then the end, and tells the handler once nothing waits. */
  #pump(stream: Stream<Owner>): void {
    if (stream.waiting && !this.#passWaiting(stream, stream.waiting)) return;
    stream.waiting = undefined;
    if (stream.trailers) this.#tell("end", packed(stream.trailers), stream.id);
    stream.trailers = undefined;
    if (stream.waitingBytes > 0) return;
    if (stream.isAnswerOver) this.#open.delete(stream.id);
    this.#parts.events.onSent(stream);
  }

  /** Whether all of it has gone. */
  #passWaiting(stream: Stream<Owner>, waiting: Uint8Array[]): boolean {
    let passed = 0;
    while (passed < waiting.length && stream.sendWindow > 0) {
      const part = must(waiting[passed]);
      const piece = part.subarray(stream.sentOfFirst, stream.sentOfFirst + stream.sendWindow);
      this.#pass(stream, piece);
      stream.sentOfFirst += piece.length;
      if (stream.sentOfFirst < part.length) break;
      stream.sentOfFirst = 0;
      this.#heldBytes -= this.#costOf(part);
      passed++;
    }
    waiting.splice(0, passed);
    return waiting.length === 0;
  }

  #pass(stream: Stream<Owner>, bytes: Uint8Array): void {
    stream.sendWindow -= bytes.length;
    this.#heldBytes += bytes.length;
    this.#tell("send", bytes, stream.id);
  }

  /** Whether it was open. */
  #drop(stream: Stream<Owner>): boolean {
    if (!this.#open.delete(stream.id)) return false;
    this.waitingBytes -= stream.waitingBytes;
    this.#heldBytes -= WINDOW_BYTES - stream.sendWindow;
    for (const part of stream.waiting ?? []) this.#heldBytes -= this.#costOf(part);
    stream.waiting = undefined;
    stream.waitingBytes = 0;
    this.#count();
    return true;
  }

  #costOf(part: Uint8Array): number {
    return Math.min(part.length, this.#parts.accounts.memory.maxCountedBytes) + PART_BYTES;
  }

  #count(): void {
    this.#account.setBuffered(Math.max(this.#heldBytes, this.#buffered.unsent), this.#buffered.unparsed);
  }

  /** The requests of a connection that is gone hear of it in portions. */
  readonly #giveUpAll = (): void => {
    if (this.#open.size > MAX_EVENTS_A_TURN) setImmediate(this.#parts.guarded, this.#giveUpAll);
    let left = MAX_EVENTS_A_TURN;
    for (const id of this.#open.keys()) {
      if (left-- === 0) return;
      this.givenUp(undefined, id);
    }
  };
}

function packed(fields: readonly HeaderField[]): readonly HeaderField[] | number {
  const place = FREQUENT_FIELDS.indexOf(fields);
  return place < 0 ? fields : place;
}
