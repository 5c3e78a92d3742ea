import { createHash } from "node:crypto";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { Readable, type Duplex } from "node:stream";
import { FrameReader, encodeFrame, Opcode } from "./websocket-frame.ts";

/** RFC 6455, 1.3: what proves that the server has understood the handshake. */
const HANDSHAKE_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const NORMAL_CLOSURE = 1000;
const PROTOCOL_ERROR = 1002;

/** One WebSocket: texts in, texts out. */
export interface WebSocketConnection {
  /** What the client sends, each text followed by a line's end. */
  readonly texts: AsyncIterable<string>;
  /** Queues a text; false: wait for `drained`. */
  send(text: string): boolean;
  drained(): Promise<void>;
  /** Says goodbye and ends the connection. */
  close(): void;
  /** Runs once when the client has gone. */
  onClose(run: () => void): void;
}

export interface WebSocketOptions {
  /** A longer message ends the connection. */
  readonly maxMessageBytes: number;
  /** So many bytes were read that are in no text: pings, pongs and the heads of frames. */
  readonly onOverhead: (bytes: number) => void;
}

/** Answers the handshake; undefined if it is none. */
export function acceptWebSocket(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  options: WebSocketOptions,
): WebSocketConnection | undefined {
  const { upgrade, "sec-websocket-key": key, "sec-websocket-version": version } = request.headers;
  if (upgrade?.toLowerCase() !== "websocket" || key === undefined || version !== "13") return undefined;
  const accept = createHash("sha1").update(`${key}${HANDSHAKE_GUID}`).digest("base64");
  const lines = ["HTTP/1.1 101 Switching Protocols", "Upgrade: websocket", "Connection: Upgrade"];
  lines.push(`Sec-WebSocket-Accept: ${accept}`);
  // Browsers cannot set headers, so a token comes as a protocol; the client wants to hear it again.
  if (request.headers["sec-websocket-protocol"]?.startsWith("Bearer")) lines.push("Sec-WebSocket-Protocol: Bearer");
  socket.write(`${lines.join("\r\n")}\r\n\r\n`);
  return new Connection(socket, head, options);
}

/** What a method may know of the request: where it comes from, and a token from the protocol or the cookie. */
export function webSocketCallHeaders({ headers }: IncomingMessage): IncomingHttpHeaders {
  const { origin, referer, cookie = "", "sec-websocket-protocol": protocol } = headers;
  const [, fromProtocol] = /Bearer,(.*)$/.exec(protocol ?? "") ?? [];
  const [, fromCookie] = /(?:^|;\s*)token=([^;]*)/.exec(cookie) ?? [];
  const token = fromCookie ?? fromProtocol?.trim();
  return {
    ...(origin !== undefined && { origin }),
    ...(referer !== undefined && { referer }),
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
  };
}

class Connection implements WebSocketConnection {
  readonly texts: Readable;
  readonly #socket: Duplex;
  readonly #frames: FrameReader;
  readonly #onOverhead: WebSocketOptions["onOverhead"];
  #isClosed = false;
  /** The method has not taken yet what has come. */
  #isFull = false;

  constructor(socket: Duplex, head: Buffer, { maxMessageBytes, onOverhead }: WebSocketOptions) {
    this.#onOverhead = onOverhead;
    this.#socket = socket;
    this.#frames = new FrameReader(maxMessageBytes);
    const resumeReading = (): void => {
      this.#isFull = false;
      this.#updateBackpressure();
    };
    this.texts = new Readable({ objectMode: true, read: resumeReading });
    // The method wants no more texts. They are dropped from now on: pings and the client's hang-up come behind them.
    this.texts.once("close", resumeReading);
    socket.on("drain", () => {
      this.#updateBackpressure();
    });
    socket.on("data", (bytes: Buffer) => {
      this.#onData(bytes);
    });
    socket.on("error", () => {
      socket.destroy();
    });
    socket.once("close", () => {
      this.texts.push(null);
    });
    // A GET that came before it may have left the socket able to stay half open.
    socket.once("end", () => this.close());
    if (head.length > 0) this.#onData(head);
  }

  send(text: string): boolean {
    if (this.#isClosed || !this.#socket.writable) return true;
    return this.#socket.write(encodeFrame(Opcode.Text, Buffer.from(text)));
  }

  drained(): Promise<void> {
    if (this.#socket.destroyed || !this.#socket.writableNeedDrain) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        this.#socket.off("drain", done);
        this.#socket.off("close", done);
        resolve();
      };
      this.#socket.on("drain", done);
      this.#socket.on("close", done);
    });
  }

  close(code = NORMAL_CLOSURE): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const reason = Buffer.alloc(2);
    reason.writeUInt16BE(code);
    this.#socket.end(encodeFrame(Opcode.Close, reason), () => {
      this.#socket.destroy();
    });
  }

  onClose(run: () => void): void {
    if (this.#socket.destroyed) run();
    else this.#socket.once("close", run);
  }

  /** Who does not take the answers to its pings is not read any further either. */
  #updateBackpressure(): void {
    if (this.#isFull || this.#socket.writableNeedDrain) this.#socket.pause();
    else this.#socket.resume();
  }

  #onData(bytes: Buffer): void {
    this.#socket.cork();
    this.#handleMessages(bytes);
    this.#socket.uncork();
    this.#updateBackpressure();
  }

  #handleMessages(bytes: Buffer): void {
    let overhead = this.#frames.heldBytes + bytes.length;
    for (const message of this.#frames.push(bytes)) {
      switch (message.kind) {
        case "text":
          if (this.texts.destroyed) break;
          overhead -= message.text.length;
          if (!this.texts.push(`${message.text}\n`)) this.#isFull = true;
          break;
        case "ping":
          if (!this.#isClosed) this.#socket.write(encodeFrame(Opcode.Pong, message.payload));
          break;
        case "close":
          this.close();
          return;
        case "broken":
          this.close(PROTOCOL_ERROR);
          return;
      }
    }
    this.#onOverhead(overhead - this.#frames.heldBytes);
  }
}
