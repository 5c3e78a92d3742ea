import { connect, type Socket } from "node:net";
import { create, toBinary, type DescMessage, type DescMethod, type MessageInitShape } from "@bufbuild/protobuf";
import { messagePrefix } from "#/server/api/grpc/message-reader.ts";
import { MAX_FRAME_BYTES } from "#/server/api/http2/frame.ts";
import { callHeaders, END_HEADERS, FRAME, frame, PREFACE } from "./http2-frames.ts";

/** The first bytes that an HTTP/2 client sends. */
export const GREETING = Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, new Uint8Array())]);
/** The upgrade request that opens a watch over a WebSocket. */
export const WEBSOCKET_REQUEST = Buffer.from(
  "GET /v3/watch HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\nSec-WebSocket-Version: 13\r\n\r\n",
);

/** A gRPC call in its wire format. */
export interface RawCall {
  readonly path: string;
  readonly body: Uint8Array;
}

/** Encodes a call with one request message. */
export function rawCall<I extends DescMessage>(
  method: DescMethod & { input: I },
  request: MessageInitShape<I>,
): RawCall {
  const message = toBinary<I>(method.input, create<I>(method.input, request));
  return {
    path: `/${method.parent.typeName}/${method.name}`,
    body: Buffer.concat([messagePrefix(message.length), message]),
  };
}

/** Encodes the frames that make the same call on a connection's first streams, and leave them open. */
export function callFrames(streams: number, { path, body }: RawCall): Uint8Array {
  const headers = callHeaders(path);
  const frames: Uint8Array[] = [];
  for (let id = 1; id < 2 * streams; id += 2) {
    frames.push(frame(FRAME.headers, END_HEADERS, id, headers));
    for (let offset = 0; offset < body.length; offset += MAX_FRAME_BYTES)
      frames.push(frame(FRAME.data, 0, id, body.subarray(offset, offset + MAX_FRAME_BYTES)));
  }
  return Buffer.concat(frames);
}

/** Encodes a POST request to the gateway. `length` is the declared Content-Length. */
export function postRequest(path: string, body: string, length = body.length): Uint8Array {
  return Buffer.from(`POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${String(length)}\r\n\r\n${body}`);
}

/** A host with its own IP address whose clients send requests and never read the responses. */
export class GreedyHost {
  readonly url: URL;
  readonly #address: string;
  readonly #sockets: Socket[] = [];

  constructor(url: string, address = "127.0.0.2") {
    this.url = new URL(url);
    this.#address = address;
  }

  /** Opens the given number of connections and sends the same bytes on each. */
  send(connections: number, bytes: Uint8Array): void {
    for (let i = 0; i < connections; i++) {
      const socket = connect({ host: this.url.hostname, port: Number(this.url.port), localAddress: this.#address });
      socket.on("error", () => undefined);
      socket.pause();
      socket.write(bytes);
      this.#sockets.push(socket);
    }
  }

  /** Opens the given number of connections and makes the same call on `streams` streams of each. */
  call(connections: number, streams: number, call: RawCall): void {
    this.send(connections, Buffer.concat([GREETING, callFrames(streams, call)]));
  }

  /** Sends POST requests to the gateway. `length` is the declared Content-Length. */
  post(connections: number, path: string, body: string, length = body.length): void {
    this.send(connections, postRequest(path, body, length));
  }

  disconnect(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
