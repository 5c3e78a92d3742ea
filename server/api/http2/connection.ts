import { viewOrCopy } from "../../lib/base/slab.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { readSettings, Setting, settingsPayload } from "./client-settings.ts";
import { ConnectionError, ErrorCode } from "./error-code.ts";
import { FrameRateLimiter } from "./frame-rate-limiter.ts";
import { FrameReader } from "./frame-reader.ts";
import {
  MAX_FRAME_BYTES,
  DEFAULT_WINDOW_BYTES,
  Flag,
  FrameType,
  MAX_WINDOW_BYTES,
  PREFACE,
  readUint31,
} from "./frame.ts";
import { HeaderBlock } from "./header-block.ts";
import { HeaderDecoder } from "./header-decoder.ts";
import { Keepalive } from "./keepalive.ts";
import { Output } from "./output.ts";
import { PingAcks } from "./ping-acks.ts";
import { PingEnforcer } from "./ping-enforcer.ts";
import type { RequestEvents } from "./request-events.ts";
import type { RequestHeaders } from "./request-headers.ts";
import type { Stream } from "./stream.ts";
import { Streams } from "./streams.ts";

/** The limits that a client must observe, and the timeouts after which the client is considered dead. */
export interface ConnectionLimits {
  readonly maxConcurrentStreams: number;
  /** The maximum size of a request's headers, as HPACK counts it. */
  readonly maxHeaderListBytes: number;
  /**
   * The flow-control window of a stream: the number of bytes that a client may send before the request's handler has
   * consumed them.
   */
  readonly streamWindowBytes: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** The minimum interval between a client's pings. 0 means no limit. */
  readonly minPingIntervalMs: number;
}

/**
 * The flow-control window of the whole connection, as in Go's HTTP/2 server. Backpressure applies per stream, so this
 * only limits what a client sends before it learns of a smaller stream window.
 */
const CONNECTION_WINDOW_BYTES = 1024 * 1024;
/** When more output than this is waiting for a client that does not read, the connection stops processing its input. */
const MAX_UNSENT_BYTES = 256 * 1024;
/**
 * `advance` measures its work in events. An event is a frame that starts or continues a request. A header list counts
 * as one extra event for each multiple of this size.
 */
const HEADER_BYTES_PER_EVENT = 1024;
/**
 * The fraction of an event that an overhead frame counts as. An overhead frame, such as a ping or a window update, does
 * not advance a request. It is still counted, because a client can choose stream IDs that are slow to look up.
 */
const EVENTS_PER_OVERHEAD_FRAME = 1 / 4;
/**
 * A change of the initial window size updates every open stream. The frame rate limiter therefore counts one extra
 * frame for each group of this many open streams.
 */
const STREAMS_PER_EXTRA_FRAME = 100;
/** The maximum number of requests to cancel in one event-loop iteration after the connection has closed. */
const MAX_CANCELS_PER_ITERATION = 64;
/** How many seconds a client has to send its preface and settings (grpc-go's connectionTimeout). */
const MAX_HANDSHAKE_TICKS = 120;
/** How many seconds a client has to acknowledge a graceful shutdown. grpc-go uses the same timeout. */
const DRAIN_TICKS = 5;

const EMPTY = new Uint8Array(0);
const KEEPALIVE_PING_DATA = new Uint8Array(8);
const PROBE_PING_DATA = new Uint8Array(8).fill(1);
const DRAIN_PING_DATA = Uint8Array.of(0x64, 0x72, 0x61, 0x69, 0x6e, 0x69, 0x6e, 0x67);

/**
 * The server side of an HTTP/2 connection (RFC 9113), as a state machine without I/O. The caller supplies the received
 * bytes and the time. The connection produces the bytes to send, and reports requests through `RequestEvents`. It
 * accepts the same input as Go's servers.
 *
 * The socket's owner calls `receive` and `advance` when input arrives, `takeOutput` when the socket is writable, `tick`
 * every second, and `close` when the socket closes.
 */
export class Connection<Owner> {
  /** The open streams. Handlers send their responses through this object. */
  readonly streams: Streams<Owner>;

  readonly #limits: ConnectionLimits;
  readonly #events: RequestEvents<Owner>;
  readonly #reader = new FrameReader(MAX_FRAME_BYTES);
  readonly #decoder: HeaderDecoder;
  readonly #output = new Output();
  readonly #frameLimiter = new FrameRateLimiter();
  readonly #pingAcks = new PingAcks(this.#output);
  readonly #pingEnforcer: PingEnforcer;
  readonly #keepalive: Keepalive;
  #prefaceBytesRead = 0;
  #hasReceivedSettings = false;
  #handshakeTicks = 0;
  #headerBlock: HeaderBlock | undefined;
  #fullReceiveWindow = CONNECTION_WINDOW_BYTES;
  #receiveWindow = CONNECTION_WINDOW_BYTES;
  #remainingDrainTicks: number | undefined;
  #isRefusingNewStreams = false;
  #isClosed = false;
  #isPingUnanswered = false;
  /** The number of events that the current `advance` call has handled. A large header list counts as several events. */
  #eventCount = 0;
  #nowMs = 0;

  constructor(limits: ConnectionLimits, events: RequestEvents<Owner>) {
    this.#limits = limits;
    this.#events = events;
    this.streams = new Streams(this.#output, events, limits.streamWindowBytes);
    this.#decoder = new HeaderDecoder(limits.maxHeaderListBytes);
    this.#pingEnforcer = new PingEnforcer(limits.minPingIntervalMs);
    this.#keepalive = new Keepalive(limits.keepaliveTimeMs, limits.keepaliveTimeoutMs);
    this.#sendServerPreface();
  }

  /**
   * Whether the connection is done processing requests. The owner should then send the remaining output and close the
   * socket.
   */
  get isFinished(): boolean {
    return this.#isClosed || (this.#isRefusingNewStreams && this.streams.size === 0);
  }

  /** The size of the incomplete header block, if there is one. */
  get unparsedBytes(): number {
    return this.#headerBlock?.length ?? 0;
  }

  /** Whether the owner should pass on more input although some is unprocessed, because it may hold urgent frames. */
  get readsAhead(): boolean {
    return this.streams.hasHadUrgent && this.#reader.hasSpace;
  }

  /**
   * Moves the data of urgent streams ahead of all other unprocessed input, and returns the number of events that it takes
   * `advance` to process that data. Unlike headers, data does not depend on the frames of other streams.
   */
  moveUrgentFirst(): number {
    return this.#headerBlock ? 0 : this.#reader.moveDataFirst((id) => this.streams.get(id)?.isUrgent === true);
  }

  /** Accepts a chunk of input. Unless `readsAhead` is true, `advance` must have consumed the previous chunk. */
  receive(chunk: Uint8Array): void {
    if (this.#isClosed) return;
    this.#keepalive.onInput();
    const rest = this.#readPreface(chunk);
    if (rest) this.#reader.push(rest);
  }

  /**
   * Processes received input. Stops once it has handled `maxEvents` events (requests or parts of requests), so that one
   * connection cannot monopolize an event-loop iteration. Also stops while too much output is unsent.
   *
   * Returns true if input may remain. In that case, call it again in the next iteration, or after `takeOutput` if the
   * client reads too slowly.
   */
  advance(nowMs: number, maxEvents: number): boolean {
    this.#nowMs = nowMs;
    this.#eventCount = 0;
    try {
      while (!this.#isClosed) {
        if (this.#eventCount >= maxEvents || this.#output.length > MAX_UNSENT_BYTES) return true;
        if (!this.#reader.next()) return false;
        if (this.#onFrame()) this.#eventCount++;
        else this.#onOverheadFrame();
      }
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.#output.goAway(this.streams.lastId, error.code, error.message);
      this.close();
    }
    return false;
  }

  /** Whether `takeOutput` would return anything. */
  get hasOutput(): boolean {
    return this.#output.length > 0 || this.streams.sender.isReady;
  }

  /**
   * Whether the ACK of a ping is being delayed. The owner must then call `endPingAckDelay` after a short time.
   *
   * The ACK is delayed only while a request is open, and not while response data is queued, because the client may then
   * need its measurement of the bandwidth to enlarge its windows.
   */
  get hasDelayedPingAck(): boolean {
    return this.#pingAcks.isDelayed;
  }

  endPingAckDelay(): void {
    this.#pingAcks.endDelay();
  }

  /**
   * Returns the output that can be sent now, up to a size limit. Call it again once the socket has accepted that
   * output.
   */
  takeOutput(): readonly Uint8Array[] {
    if (this.streams.sender.queueMemoryBytes > 0) this.#pingAcks.release();
    else this.#pingAcks.beforeWrite();
    this.streams.sender.pump();
    return this.#output.take();
  }

  /**
   * Starts a graceful shutdown. Requests that the client has started are completed, and `isFinished` then becomes true.
   */
  drain(): void {
    if (this.#remainingDrainTicks !== undefined || this.isFinished) return;
    this.#remainingDrainTicks = DRAIN_TICKS;
    // Requests may still be in transit. The client's ACK of this ping arrives after all of them.
    this.#output.goAway(MAX_WINDOW_BYTES, ErrorCode.NO_ERROR, "");
    this.#output.frame(FrameType.PING, 0, 0, DRAIN_PING_DATA);
  }

  /** Multiplies the windows of the connection and of its streams. */
  widenWindows(factor: number): void {
    this.#fullReceiveWindow *= factor;
    this.#refillReceiveWindow();
    this.streams.announceWindow(this.streams.fullWindowBytes * factor);
  }

  /** Sends a ping, unless the last one is unanswered. Returns whether it has sent one. */
  ping(): boolean {
    if (this.#isPingUnanswered || this.isFinished) return false;
    this.#output.frame(FrameType.PING, 0, 0, PROBE_PING_DATA);
    return (this.#isPingUnanswered = true);
  }

  /** Advances the timeouts. Call this once a second. */
  tick(): void {
    if (this.isFinished) return;
    if (!this.#hasReceivedSettings && ++this.#handshakeTicks > MAX_HANDSHAKE_TICKS) this.close();
    if (this.#remainingDrainTicks !== undefined && --this.#remainingDrainTicks === 0) this.#refuseNewStreams();
    this.#pingAcks.tick();
    const action = this.#keepalive.tick();
    if (action === "ping") this.#output.frame(FrameType.PING, 0, 0, KEEPALIVE_PING_DATA);
    else if (action === "timed-out") this.close();
  }

  /** Performs the tick and returns true if it only has to count the second. Otherwise, the owner must call `tick`. */
  tickIfQuiet(): boolean {
    const hasOtherTimeout =
      !this.#hasReceivedSettings || this.#remainingDrainTicks !== undefined || this.#pingAcks.isHeld;
    return !hasOtherTimeout && this.#keepalive.isQuiet && this.#keepalive.tick() === "ok";
  }

  /** Closes the connection. The first batch of requests is canceled immediately, and the rest by `cancelNextBatch`. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#pingAcks.drop();
    this.streams.close();
    this.cancelNextBatch();
  }

  /**
   * Cancels the next batch of requests after the connection has closed. A connection may have tens of thousands of open
   * requests. Returns true if this method must be called again in the next event-loop iteration.
   */
  cancelNextBatch(): boolean {
    return this.streams.cancelClosed(MAX_CANCELS_PER_ITERATION);
  }

  #sendServerPreface(): void {
    const { maxConcurrentStreams, maxHeaderListBytes, streamWindowBytes } = this.#limits;
    const settings: [number, number][] = [
      [Setting.INITIAL_WINDOW_SIZE, streamWindowBytes],
      [Setting.MAX_HEADER_LIST_SIZE, maxHeaderListBytes],
    ];
    // Omitting the setting is equivalent to the largest 32-bit value.
    if (maxConcurrentStreams < 2 ** 32 - 1) settings.push([Setting.MAX_CONCURRENT_STREAMS, maxConcurrentStreams]);
    this.#output.frame(FrameType.SETTINGS, 0, 0, settingsPayload(settings));
    this.#output.uint32Frame(FrameType.WINDOW_UPDATE, 0, CONNECTION_WINDOW_BYTES - DEFAULT_WINDOW_BYTES);
  }

  /** Consumes the client preface and returns the rest of the chunk. Returns undefined if the preface is invalid. */
  #readPreface(chunk: Uint8Array): Uint8Array | undefined {
    if (this.#prefaceBytesRead === PREFACE.length) return chunk;
    let offset = 0;
    for (; offset < chunk.length && this.#prefaceBytesRead < PREFACE.length; offset++) {
      if (chunk[offset] === PREFACE.charCodeAt(this.#prefaceBytesRead++)) continue;
      this.#output.goAway(0, ErrorCode.PROTOCOL_ERROR, "invalid HTTP/2 connection preface");
      this.close();
      return undefined;
    }
    return chunk.subarray(offset);
  }

  /** Handles one frame. Returns false if the frame did not advance a request. */
  #onFrame(): boolean {
    const { type, streamId } = this.#reader;
    if (!this.#hasReceivedSettings && type !== FrameType.SETTINGS)
      throw protocolError("the first frame is not SETTINGS");
    if (this.#headerBlock && (type !== FrameType.CONTINUATION || streamId !== this.#headerBlock.streamId))
      throw protocolError("frame inside an unfinished header block");
    if (type === FrameType.DATA) return this.#onData();
    if (type === FrameType.HEADERS) return this.#onHeaders();
    if (type === FrameType.CONTINUATION) return this.#onContinuation();
    if (type === FrameType.RST_STREAM) this.#onReset();
    else if (type === FrameType.WINDOW_UPDATE) this.#onWindowUpdate();
    else if (type === FrameType.SETTINGS) this.#onSettings();
    else if (type === FrameType.PING) this.#onPing();
    else if (type === FrameType.PRIORITY) this.#requireStreamAndLength(5);
    else if (type === FrameType.PUSH_PROMISE) throw protocolError("PUSH_PROMISE from a client");
    // GOAWAY needs no action: the client starts no new requests, and its open ones are completed. Unknown frame types
    // are ignored.
    return false;
  }

  #onData(): boolean {
    const { bytes, flags, streamId, from, to } = this.#reader;
    if (streamId === 0) throw protocolError("DATA on stream 0");
    const isPadded = (flags & Flag.PADDED) !== 0;
    const start = isPadded ? from + 1 : from;
    const end = isPadded ? to - (bytes[from] ?? 0) : to;
    if (start > end) throw protocolError("padding exceeds the DATA payload");
    this.#consumeReceiveWindow(to - from);
    const stream = this.streams.get(streamId);
    if (!stream || stream.isRequestEnded) return this.#refuseData(streamId, stream);
    stream.receiveWindow -= to - from;
    if (stream.receiveWindow < 0) {
      this.streams.abort(stream, ErrorCode.FLOW_CONTROL_ERROR);
      return false;
    }
    const isEnd = (flags & Flag.END_STREAM) !== 0;
    stream.isRequestEnded = isEnd;
    if (isPadded) this.streams.markConsumed(stream, to - from - (end - start));
    if (start === end && !isEnd) return false;
    this.#events.onData(stream, viewOrCopy(bytes, start, end), isEnd);
    return true;
  }

  #consumeReceiveWindow(bytes: number): void {
    this.#receiveWindow -= bytes;
    if (this.#receiveWindow < 0)
      throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "DATA exceeds the connection's flow-control window");
    if (this.#receiveWindow <= this.#fullReceiveWindow / 2) this.#refillReceiveWindow();
  }

  #refillReceiveWindow(): void {
    this.#output.uint32Frame(FrameType.WINDOW_UPDATE, 0, this.#fullReceiveWindow - this.#receiveWindow);
    this.#receiveWindow = this.#fullReceiveWindow;
  }

  #refuseData(streamId: number, stream: Stream<Owner> | undefined): false {
    if (streamId > this.streams.lastId) throw protocolError("DATA on an idle stream");
    if (stream) this.streams.abort(stream, ErrorCode.STREAM_CLOSED);
    else if (!this.streams.wasRecentlyReset(streamId)) this.streams.refuse(streamId, ErrorCode.STREAM_CLOSED);
    return false;
  }

  #onHeaders(): boolean {
    const { bytes, flags, streamId, from, to } = this.#reader;
    if (streamId % 2 === 0) throw protocolError("client stream IDs must be odd");
    const isPadded = (flags & Flag.PADDED) !== 0;
    const start = from + (isPadded ? 1 : 0) + (flags & Flag.PRIORITY ? 5 : 0);
    const end = isPadded ? to - (bytes[from] ?? 0) : to;
    if (start > end) throw protocolError("padding exceeds the HEADERS payload");
    const isEnd = (flags & Flag.END_STREAM) !== 0;
    if (flags & Flag.END_HEADERS) return this.#onHeaderBlock(streamId, this.#decoder.decode(bytes, start, end), isEnd);
    this.#headerBlock = new HeaderBlock(streamId, isEnd, this.#limits.maxHeaderListBytes);
    this.#headerBlock.add(bytes.subarray(start, end));
    return false;
  }

  #onContinuation(): boolean {
    const block = this.#headerBlock;
    if (!block) throw protocolError("CONTINUATION without a preceding HEADERS");
    block.add(this.#reader.payload());
    if ((this.#reader.flags & Flag.END_HEADERS) === 0) return false;
    this.#headerBlock = undefined;
    const blockBytes = block.toBytes();
    return this.#onHeaderBlock(block.streamId, this.#decoder.decode(blockBytes, 0, blockBytes.length), block.isEnd);
  }

  #onHeaderBlock(streamId: number, headers: RequestHeaders, isEnd: boolean): boolean {
    this.#eventCount += Math.floor(headers.size / HEADER_BYTES_PER_EVENT);
    const { streams } = this;
    const openStream = streams.get(streamId);
    if (openStream) {
      this.#onTrailers(openStream, isEnd);
      return true;
    }
    if (streamId <= streams.lastId) {
      if (streams.wasRecentlyReset(streamId)) return false;
      throw new ConnectionError(ErrorCode.STREAM_CLOSED, "HEADERS on a closed stream");
    }
    streams.lastId = streamId;
    const refusal = this.#refusalCode(headers);
    if (refusal === undefined) this.#events.onRequest(streams.begin(streamId, isEnd), headers, isEnd);
    else streams.refuse(streamId, refusal);
    return true;
  }

  #refusalCode({ validationError, isTruncated }: RequestHeaders): ErrorCode | undefined {
    if (isTruncated) return ErrorCode.FRAME_SIZE_ERROR;
    if (validationError !== undefined) return ErrorCode.PROTOCOL_ERROR;
    const isFull = this.streams.size >= this.#limits.maxConcurrentStreams;
    return isFull || this.#isRefusingNewStreams ? ErrorCode.REFUSED_STREAM : undefined;
  }

  #onTrailers(stream: Stream<Owner>, isEnd: boolean): void {
    if (stream.isRequestEnded) this.streams.abort(stream, ErrorCode.STREAM_CLOSED);
    else if (!isEnd) this.streams.abort(stream, ErrorCode.PROTOCOL_ERROR);
    else {
      stream.isRequestEnded = true;
      this.#events.onData(stream, EMPTY, true);
    }
  }

  #onReset(): void {
    const { streamId } = this.#reader;
    this.#requireStreamAndLength(4);
    if (streamId > this.streams.lastId) throw protocolError("RST_STREAM on an idle stream");
    const stream = this.streams.get(streamId);
    if (stream) this.streams.cancel(stream);
  }

  #onWindowUpdate(): void {
    const { bytes, from, streamId } = this.#reader;
    this.#requireLength(4);
    const increment = readUint31(bytes, from);
    if (streamId === 0) {
      const { sender } = this.streams;
      if (increment === 0) throw protocolError("WINDOW_UPDATE with an increment of 0");
      sender.window += increment;
      if (sender.window > MAX_WINDOW_BYTES) throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "window too large");
      return;
    }
    if (streamId > this.streams.lastId) throw protocolError("WINDOW_UPDATE on an idle stream");
    const stream = this.streams.get(streamId);
    if (!stream) return;
    if (increment === 0) this.streams.abort(stream, ErrorCode.PROTOCOL_ERROR);
    else if (stream.sendWindow + increment > MAX_WINDOW_BYTES) this.streams.abort(stream, ErrorCode.FLOW_CONTROL_ERROR);
    else this.streams.sender.adjustWindow(stream, increment);
  }

  #onSettings(): void {
    const { flags, streamId } = this.#reader;
    if (streamId !== 0) throw protocolError("SETTINGS on a stream other than 0");
    if (flags & Flag.ACK) {
      this.#requireLength(0);
      return;
    }
    this.#hasReceivedSettings = true;
    let window: number | undefined;
    readSettings(this.#reader.payload(), (setting, value) => {
      if (setting === Setting.HEADER_TABLE_SIZE) this.streams.encoder.limitTable(value);
      else if (setting === Setting.INITIAL_WINDOW_SIZE) window = value;
    });
    // Only the last value applies, so that one frame updates the streams only once.
    if (window !== undefined) this.#setClientWindow(window);
    this.#output.frame(FrameType.SETTINGS, Flag.ACK, 0, EMPTY);
  }

  #setClientWindow(bytes: number): void {
    this.#enforceFrameRate(Math.floor(this.streams.size / STREAMS_PER_EXTRA_FRAME));
    this.streams.setClientWindow(bytes);
  }

  #onOverheadFrame(): void {
    this.#eventCount += EVENTS_PER_OVERHEAD_FRAME;
    this.#enforceFrameRate(1);
  }

  #enforceFrameRate(frames: number): void {
    if (!this.#frameLimiter.tryConsume(this.#nowMs, this.streams.activityCount, frames))
      throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "too many frames without a request");
  }

  #onPing(): void {
    const { flags, streamId } = this.#reader;
    if (streamId !== 0) throw protocolError("PING on a stream other than 0");
    this.#requireLength(8);
    const pingData = this.#reader.payload();
    if (flags & Flag.ACK) {
      if (this.#remainingDrainTicks !== undefined && equalBytes(pingData, DRAIN_PING_DATA)) this.#refuseNewStreams();
      if (equalBytes(pingData, PROBE_PING_DATA)) this.#isPingUnanswered = false;
      return;
    }
    const { size, activityCount, sender } = this.streams;
    const isExcessive = this.#pingEnforcer.recordPing(this.#nowMs, size > 0, activityCount);
    this.#pingAcks.add(pingData, size > 0 && sender.queueMemoryBytes === 0 && !isExcessive);
    if (isExcessive) throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "too_many_pings");
  }

  #requireStreamAndLength(bytes: number): void {
    if (this.#reader.streamId === 0) throw protocolError("frame not allowed on stream 0");
    this.#requireLength(bytes);
  }

  #requireLength(bytes: number): void {
    if (this.#reader.to - this.#reader.from !== bytes)
      throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "invalid frame length");
  }

  /** Sends the final GOAWAY of a graceful shutdown. Streams that the client opens after this are refused. */
  #refuseNewStreams(): void {
    if (this.#isRefusingNewStreams) return;
    this.#isRefusingNewStreams = true;
    this.#output.goAway(this.streams.lastId, ErrorCode.NO_ERROR, "");
  }
}

function protocolError(message: string): ConnectionError {
  return new ConnectionError(ErrorCode.PROTOCOL_ERROR, message);
}
