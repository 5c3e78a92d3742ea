import { concatBytes } from "#/server/lib/base/bytes.ts";
import { Connection, type ConnectionLimits } from "#/server/api/http2/connection.ts";
import { ErrorCode } from "#/server/api/http2/error-code.ts";
import { FrameReader } from "#/server/api/http2/frame-reader.ts";
import { FrameType, Flag, readUint31 } from "#/server/api/http2/frame.ts";
import type { RequestEvents } from "#/server/api/http2/request-events.ts";
import type { Stream } from "#/server/api/http2/stream.ts";
import { frame, PREFACE } from "./http2-frames.ts";

export const LIMITS: ConnectionLimits = {
  maxConcurrentStreams: 100,
  maxHeaderListBytes: 64 * 1024,
  streamWindowBytes: 65_535,
  keepaliveTimeMs: 60_000,
  keepaliveTimeoutMs: 10_000,
  minPingIntervalMs: 0,
};

/** The bytes that a client sends before its first request. */
export const GREETING = concatBytes([PREFACE, frame(FrameType.SETTINGS, 0, 0, new Uint8Array(0))]);

/**
 * An HTTP/2 server connection without a socket. A test feeds it frames and reads the resulting events as lines of text.
 */
export class ConnectionWithoutSocket implements RequestEvents<string> {
  readonly connection: Connection<string>;
  readonly streams = new Map<number, Stream<string>>();
  nowMs = 1000;
  /** One line for each request, data, reset or sent event. */
  events: string[] = [];
  /** A callback that runs after each event, so that a test can act as the request handler. */
  onEvent: (stream: Stream<string>, line: string) => void = () => undefined;

  constructor(limits: Partial<ConnectionLimits> = {}) {
    this.connection = new Connection({ ...LIMITS, ...limits }, this);
  }

  /** Passes the bytes to the connection in one chunk and processes all of them. */
  receive(...bytes: readonly Uint8Array[]): this {
    this.connection.receive(concatBytes(bytes));
    while (this.connection.advance(this.nowMs, 10)) this.outputChunks.push(...this.connection.takeOutput());
    return this;
  }

  readonly outputChunks: Uint8Array[] = [];

  /** Returns the frames that the server has sent since the last call, formatted like `WINDOW_UPDATE 0 100`. */
  sent(): string[] {
    while (this.connection.hasOutput) {
      const parts = this.connection.takeOutput();
      if (parts.length === 0) break;
      this.outputChunks.push(...parts);
    }
    const reader = new FrameReader(2 ** 24);
    reader.push(concatBytes(this.outputChunks.splice(0)));
    const lines: string[] = [];
    while (reader.next()) lines.push(formatFrame(reader));
    return lines;
  }

  onRequest(stream: Stream<string>, headers: Parameters<RequestEvents<string>["onRequest"]>[1], isEnd: boolean): void {
    this.streams.set(stream.id, stream);
    this.#recordEvent(stream, `request ${String(stream.id)} ${headers.get(":path") ?? ""}${isEnd ? " end" : ""}`);
  }

  onData(stream: Stream<string>, bytes: Uint8Array, isEnd: boolean): void {
    this.#recordEvent(
      stream,
      `data ${String(stream.id)} ${Buffer.from(bytes).toString("latin1")}${isEnd ? " end" : ""}`,
    );
  }

  onReset(stream: Stream<string>): void {
    this.#recordEvent(stream, `reset ${String(stream.id)}`);
  }

  onSent(stream: Stream<string>): void {
    this.#recordEvent(stream, `sent ${String(stream.id)}`);
  }

  #recordEvent(stream: Stream<string>, line: string): void {
    this.events.push(line);
    this.onEvent(stream, line);
  }
}

const typeNames = new Map<number, string>(Object.entries(FrameType).map(([name, type]) => [type, name]));
const codeNames = new Map<number, string>(Object.entries(ErrorCode).map(([name, code]) => [code, name]));

function formatFrame(reader: FrameReader): string {
  const { type, flags, streamId, bytes, from, to } = reader;
  const fields = [typeNames.get(type) ?? String(type), String(streamId)];
  const payload = Buffer.from(reader.payload());
  if (type === FrameType.DATA) fields.push(String(to - from));
  if (type === FrameType.WINDOW_UPDATE) fields.push(String(readUint31(bytes, from)));
  if (type === FrameType.RST_STREAM) fields.push(codeNames.get(readUint31(bytes, from)) ?? "");
  if (type === FrameType.GOAWAY) {
    fields.push(String(readUint31(bytes, from)), codeNames.get(readUint31(bytes, from + 4)) ?? "");
    if (payload.length > 8) fields.push(payload.subarray(8).toString("latin1"));
  }
  if ((type === FrameType.SETTINGS || type === FrameType.PING) && flags & Flag.ACK) fields.push("ack");
  if ((type === FrameType.DATA || type === FrameType.HEADERS) && flags & Flag.END_STREAM) fields.push("end");
  return fields.join(" ");
}
