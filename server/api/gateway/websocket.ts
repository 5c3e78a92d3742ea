import { createHash } from "node:crypto";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { Readable, type Duplex } from "node:stream";
import { FrameReader, encodeFrame, Opcode } from "./websocket-frame.ts";

/** The constant with which a server proves that it understood the handshake (RFC 6455, 1.3). */
const HANDSHAKE_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const NORMAL_CLOSURE = 1000;
const PROTOCOL_ERROR = 1002;

/** A WebSocket connection that exchanges text messages. */
export interface WebSocketConnection {
  /** The client's messages, each followed by a newline. */
  readonly texts: AsyncIterable<string>;
  /** Queues a message. Returns false if the caller should wait for `drained`. */
  send(text: string | Uint8Array): boolean;
  drained(): Promise<void>;
  /** Sends a close frame and closes the connection. */
  close(): void;
  /** Registers a callback that runs once when the connection has closed. */
  onClose(run: () => void): void;
}

export interface WebSocketOptions {
  /** A larger message closes the connection. */
  readonly maxMessageBytes: number;
  /** Reports received bytes that are not part of any message text: pings, pongs and frame headers. */
  readonly onOverhead: (bytes: number) => void;
}

/** Completes the WebSocket handshake. Returns undefined if the request is not a valid handshake. */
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
  // Browsers cannot set headers, so they send the token as a subprotocol. The client expects the server to confirm that
  // subprotocol.
  if (request.headers["sec-websocket-protocol"]?.startsWith("Bearer")) lines.push("Sec-WebSocket-Protocol: Bearer");
  socket.write(`${lines.join("\r\n")}\r\n\r\n`);
  return new Connection(socket, head, options);
}

/**
 * Returns the headers that are passed to the gRPC method: the origin, the referer, and a token from the cookie or the
 * subprotocol.
 */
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
  /** Whether the queue of received messages is full, because the gRPC method reads them too slowly. */
  #isQueueFull = false;

  constructor(socket: Duplex, head: Buffer, { maxMessageBytes, onOverhead }: WebSocketOptions) {
    this.#onOverhead = onOverhead;
    this.#socket = socket;
    this.#frames = new FrameReader(maxMessageBytes);
    const resumeReading = (): void => {
      this.#isQueueFull = false;
      this.#updateBackpressure();
    };
    this.texts = new Readable({ objectMode: true, read: resumeReading });
    // When `texts` closes, the gRPC method has stopped reading. Keep reading the socket and drop further messages, so
    // that pings and the client's disconnect are still detected.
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
    // Close explicitly when the input ends, because an earlier GET on this connection may have enabled `allowHalfOpen`.
    socket.once("end", () => this.close());
    if (head.length > 0) this.#onData(head);
  }

  send(text: string | Uint8Array): boolean {
    if (this.#isClosed || !this.#socket.writable) return true;
    return this.#socket.write(encodeFrame(Opcode.Text, typeof text === "string" ? Buffer.from(text) : text));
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

  /**
   * Pauses the socket while the queue of received messages is full, or while the client is not reading the server's
   * output, such as pongs.
   */
  #updateBackpressure(): void {
    if (this.#isQueueFull || this.#socket.writableNeedDrain) this.#socket.pause();
    else this.#socket.resume();
  }

  #onData(bytes: Buffer): void {
    this.#socket.cork();
    this.#handleMessages(bytes);
    this.#socket.uncork();
    this.#updateBackpressure();
  }

  #handleMessages(bytes: Buffer): void {
    let overhead = this.#frames.bufferedBytes + bytes.length;
    for (const message of this.#frames.push(bytes)) {
      switch (message.kind) {
        case "text":
          if (this.texts.destroyed) break;
          overhead -= message.text.length;
          if (!this.texts.push(`${message.text}\n`)) this.#isQueueFull = true;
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
    this.#onOverhead(overhead - this.#frames.bufferedBytes);
  }
}
