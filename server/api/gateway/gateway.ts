import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { CallAccount } from "../../lib/memory/call-account.ts";
import type { OutgoingStream } from "../../lib/memory/transport.ts";
import { estimateHeaderBytes } from "../../lib/rpc/header-bytes.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import { Code, RpcError } from "../../lib/rpc/status.ts";
import { GatewayCall, JSON_COPIES } from "./gateway-call.ts";
import { GATEWAY_ROUTES } from "./gateway-routes.ts";
import { callStream, callUnary, errorLine, type JsonCallOptions, type JsonExchange } from "./json-exchange.ts";
import { splitJsonStream } from "./split-json-stream.ts";
import { httpStatusOf, statusJson } from "./status-json.ts";
import { acceptWebSocket, webSocketCallHeaders, type WebSocketConnection } from "./websocket.ts";

/** The headers of a successful response, as grpc-gateway sets them. */
const RESPONSE_HEADERS = {
  "Content-Type": "application/json",
  "Grpc-Metadata-Content-Type": "application/grpc",
} as const;
const NOT_FOUND = { code: Code.NOT_FOUND, message: "Not Found" } as const;
const WRONG_METHOD = { code: Code.UNIMPLEMENTED, message: "Method Not Allowed" } as const;
/** The maximum number of bytes that chunked transfer encoding adds to one piece of a body. */
const FRAMING_BYTES = 32;

/**
 * Serves the gRPC methods as JSON over HTTP under `/v3/`, and also over WebSockets. The methods themselves do not
 * depend on the transport.
 */
export class Gateway {
  readonly #options: JsonCallOptions;
  readonly #methods: ReadonlyMap<string, BoundMethod>;

  constructor(methods: readonly BoundMethod[], options: JsonCallOptions) {
    this.#options = options;
    const byPath = new Map(methods.map((method) => [method.path, method]));
    const routes = [...GATEWAY_ROUTES].map(([route, path]) => [route, byPath.get(path)] as const);
    this.#methods = new Map(routes.filter((route): route is [string, BoundMethod] => route[1] !== undefined));
  }

  /** Checks whether a path belongs to the gateway, which handles everything under `/v3/`. */
  static handlesPath(path: string): boolean {
    return path.startsWith("/v3/");
  }

  /** Handles an HTTP request. A rejected promise indicates a bug. */
  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const method = this.#methods.get(pathOf(request));
    if (!method) return sendStatus(response, NOT_FOUND);
    if (request.method !== "POST") return sendStatus(response, WRONG_METHOD, 501);
    const memory = this.#openAccount(request);
    // Only a response over HTTP/2 has flow control of its own.
    if ("blockedAt" in response) memory.output = response as ServerResponse & OutgoingStream;
    const call = new GatewayCall(request.headers, request.socket, memory);
    const discardBody = (): void => this.#discardRemainingBody(request);
    response.once("close", () => {
      if (!response.writableFinished) call.cancel();
      call.end();
      discardBody();
    });
    request.setEncoding("utf8");
    const exchange: JsonExchange = {
      call,
      requests: this.#splitRequests(readBody(request, discardBody), request.socket, call),
      send: (line) => {
        if (!response.headersSent) response.writeHead(200, RESPONSE_HEADERS);
        return response.write(line);
      },
      drained: () => drained(response),
    };
    if (method.kind === "unary") await this.#serveUnary(method, exchange, response);
    else await this.#serveStream(method, exchange, response);
  }

  /**
   * Upgrades a connection to a WebSocket. Each incoming message is a request, and each outgoing message is one line of
   * the equivalent HTTP response.
   */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const method = this.#methods.get(pathOf(request));
    const connection =
      method &&
      acceptWebSocket(request, socket, head, {
        maxMessageBytes: 4 * this.#options.maxReceiveBytes,
        onOverhead: (bytes) => this.#options.accounts.onParsed(request.socket, bytes),
      });
    if (!connection) {
      // Destroy the socket explicitly. Nothing reads from it, so the client's disconnect would never be detected.
      socket.end("HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", () => socket.destroy());
      return;
    }
    const memory = this.#openAccount(request);
    const call = new GatewayCall(webSocketCallHeaders(request), request.socket, memory);
    this.#options.guard.run({ name: `WebSocket ${method.path}`, fail: () => connection.close() }, () =>
      this.#serveWebSocket(method, connection, request.socket, call),
    );
  }

  /**
   * Opens the account that tracks a call's memory usage. The request headers are counted both in this account and in
   * the connection's, because a handler can keep them in memory after its client has disconnected.
   */
  #openAccount(request: IncomingMessage): CallAccount {
    const memory = this.#options.accounts.openCall(request.socket, JSON_COPIES);
    memory.charge(estimateHeaderBytes(request));
    return memory;
  }

  /**
   * Splits a body into JSON requests. As the body is read, its bytes stop counting toward the socket's memory usage and
   * start counting toward the call's.
   */
  #splitRequests(body: AsyncIterable<string>, socket: Socket, call: GatewayCall): AsyncIterable<string> {
    const { accounts, maxReceiveBytes } = this.#options;
    async function* pieces(): AsyncGenerator<string> {
      for await (const piece of body) {
        accounts.onParsed(socket, piece.length + FRAMING_BYTES);
        yield piece;
      }
    }
    return splitJsonStream(pieces(), maxReceiveBytes, call.memory);
  }

  /**
   * Reads and discards the rest of a body. Node does this only for bodies that were never read. Without it, the server
   * would see neither the connection's next request nor the client's disconnect.
   */
  #discardRemainingBody(request: IncomingMessage): void {
    if (request.readableEnded || request.listenerCount("data") > 0) return;
    const { socket } = request;
    // A leftover `readable` listener would keep the stream from flowing.
    request.removeAllListeners("readable");
    request.on("data", (piece: string) => {
      this.#options.accounts.onParsed(socket, Buffer.byteLength(piece) + FRAMING_BYTES);
    });
    request.resume();
  }

  async #serveUnary(
    method: Extract<BoundMethod, { readonly kind: "unary" }>,
    exchange: JsonExchange,
    response: ServerResponse,
  ): Promise<void> {
    try {
      const text = await callUnary(method, exchange, this.#options);
      response.writeHead(200, { ...RESPONSE_HEADERS, "Content-Length": Buffer.byteLength(text) });
      response.end(text);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      sendStatus(response, error);
    }
  }

  async #serveStream(
    method: Exclude<BoundMethod, { readonly kind: "unary" }>,
    exchange: JsonExchange,
    response: ServerResponse,
  ): Promise<void> {
    try {
      await callStream(method, exchange, this.#options);
      // If the stream sent no responses, the headers are still unsent. grpc-gateway returns an empty body in that case.
      if (!response.headersSent) response.writeHead(200, { "Content-Length": 0 });
      response.end();
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      if (!response.headersSent) response.writeHead(httpStatusOf(error), { "Content-Type": "application/json" });
      response.end(`${errorLine(error)}\n`);
    }
  }

  async #serveWebSocket(
    method: BoundMethod,
    connection: WebSocketConnection,
    socket: Socket,
    call: GatewayCall,
  ): Promise<void> {
    connection.onClose(() => {
      call.cancel();
      call.end();
    });
    const exchange: JsonExchange = {
      call,
      requests: this.#splitRequests(connection.texts, socket, call),
      send: (line) => connection.send(typeof line === "string" ? line.trimEnd() : line.subarray(0, -1)),
      drained: () => connection.drained(),
    };
    try {
      if (method.kind === "unary") connection.send(await callUnary(method, exchange, this.#options));
      else await callStream(method, exchange, this.#options);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      connection.send(method.kind === "unary" ? statusJson(error) : errorLine(error));
    } finally {
      connection.close();
    }
  }
}

/** Yields the request body. If the client aborts it, the call fails as canceled. */
async function* readBody(request: IncomingMessage, onDone: () => void): AsyncGenerator<string> {
  try {
    yield* request.iterator({ destroyOnReturn: false }) as AsyncIterable<string>;
  } catch (error) {
    throw new RpcError(Code.CANCELED, "context canceled", { cause: error });
  } finally {
    onDone();
  }
}

function pathOf({ url = "/" }: IncomingMessage): string {
  return url.split("?", 1)[0] ?? "/";
}

function sendStatus(response: ServerResponse, status: Parameters<typeof statusJson>[0], httpStatus?: number): void {
  const text = statusJson(status);
  response.writeHead(httpStatus ?? httpStatusOf(status), {
    "Content-Type": "application/json",
    "Content-Length": Buffer.byteLength(text),
  });
  response.end(text);
}

/** Resolves when the response is writable again or has closed. */
function drained(response: ServerResponse): Promise<void> {
  if (response.destroyed || !response.writableNeedDrain) return Promise.resolve();
  return new Promise((resolve) => {
    const done = (): void => {
      response.off("drain", done);
      response.off("close", done);
      resolve();
    };
    response.on("drain", done);
    response.on("close", done);
  });
}
