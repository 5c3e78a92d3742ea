import { connect, type Socket } from "node:net";
import { create, toBinary, type DescMessage, type DescMethod, type MessageInitShape } from "@bufbuild/protobuf";
import { messagePrefix } from "../../server/grpc/message-reader.ts";
import { MAX_FRAME_BYTES } from "../../server/http2/frame.ts";
import { callHeaders, END_HEADERS, FRAME, frame, PREFACE } from "./http2-frames.ts";

/** How a client of HTTP/2 begins. */
export const GREETING = Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, new Uint8Array())]);
/** How a watch over a WebSocket begins. */
export const WEBSOCKET_REQUEST = Buffer.from(
  "GET /v3/watch HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a\r\nSec-WebSocket-Version: 13\r\n\r\n",
);

/** A gRPC call as it goes over the wire. */
export interface RawCall {
  readonly path: string;
  readonly body: Uint8Array;
}

/** A call with one request. */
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

/** Clients at an address of their own, which send and never read. */
export class GreedyHost {
  readonly url: URL;
  readonly #address: string;
  readonly #sockets: Socket[] = [];

  constructor(url: string, address = "127.0.0.2") {
    this.url = new URL(url);
    this.#address = address;
  }

  /** Sends the same bytes over each of so many new connections. */
  send(connections: number, bytes: Uint8Array): void {
    for (let i = 0; i < connections; i++) {
      const socket = connect({ host: this.url.hostname, port: Number(this.url.port), localAddress: this.#address });
      socket.on("error", () => undefined);
      socket.pause();
      socket.write(bytes);
      this.#sockets.push(socket);
    }
  }

  /** Makes the same call on so many streams of each connection. */
  call(connections: number, streams: number, { path, body }: RawCall): void {
    const headers = callHeaders(path);
    const frames: Uint8Array[] = [GREETING];
    for (let id = 1; id < 2 * streams; id += 2) {
      frames.push(frame(FRAME.headers, END_HEADERS, id, headers));
      for (let offset = 0; offset < body.length; offset += MAX_FRAME_BYTES)
        frames.push(frame(FRAME.data, 0, id, body.subarray(offset, offset + MAX_FRAME_BYTES)));
    }
    this.send(connections, Buffer.concat(frames));
  }

  /** Posts to the gateway; `length` is what the body is said to have. */
  post(connections: number, path: string, body: string, length = body.length): void {
    const head = `POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${String(length)}\r\n\r\n`;
    this.send(connections, Buffer.from(head + body));
  }

  leave(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
