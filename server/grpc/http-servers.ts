import { createServer, type RequestListener, type Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import type { ClientGuard } from "../ports/client-guard.ts";
import { UNARY_CALL_BYTES } from "../memory/limits.ts";
import { estimateHeaderBytes } from "../rpc/header-bytes.ts";
import { GrpcServer } from "./grpc-server.ts";
import { serializeRequests, type SerialRequestHandler } from "./serialize-requests.ts";
import { paceInput } from "./paced-input.ts";
import { guardRequests, type HttpResponder } from "./guarded-requests.ts";
import type { SocketAccounts } from "./socket-accounts.ts";

/** Go's DefaultMaxHeaderBytes. */
const MAX_HEADER_BYTES = 1024 * 1024;
/** More are refused: a megabyte of empty headers would take ten times that on the heap, and 100 ms. */
const MAX_HEADERS = 4096;
/** A client may take this long to send its headers (etcd's ReadHeaderTimeout). */
const HEADERS_TIMEOUT_MS = 5 * 60 * 1000;
/** Go's default for servers of HTTP/2. */
const MAX_CONCURRENT_STREAMS = 250;

/** Both versions of HTTP over one handler; they are handed their connections. */
export interface HttpServers {
  readonly handler: RequestListener;
  readonly http1: HttpServer;
  readonly http2: GrpcServer;
}

/** Makes a server that is handed its connections look after its timeouts: Node begins with that when a server listens. */
export function enableTimeoutChecks(server: HttpServer): void {
  server.emit("listening");
}

/** Plain HTTP as Go's server takes it: connections may idle for as long as they like, and lines may end in LF alone. */
export function httpServers(guard: ClientGuard, respond: HttpResponder, accounts?: SocketAccounts): HttpServers {
  const handler = guardRequests(guard, respond);
  const http1 = createServer(
    {
      headersTimeout: HEADERS_TIMEOUT_MS,
      requestTimeout: 0,
      keepAliveTimeout: 0,
      maxHeaderSize: MAX_HEADER_BYTES,
      insecureHTTPParser: true,
      // Whoever offers HTTP/2 instead is answered in HTTP/1.1, as Go does.
      shouldUpgradeCallback: ({ headers }) => headers.upgrade?.toLowerCase() === "websocket",
    },
    serializeRequests(withHalfClose(handler)),
  );
  // Else Node ends a connection with its input, whatever the socket allows.
  Object.assign(http1, { httpAllowHalfOpen: true });
  http1.maxHeadersCount = MAX_HEADERS;
  enableTimeoutChecks(http1);
  http1.prependListener("connection", paceInput);
  // Without a listener Node's parser reads past the stream, and so past its pace.
  http1.on("connection", (socket: Socket) => socket.on("data", () => undefined));
  if (accounts) countBuffers(http1, accounts);
  const http2 = new GrpcServer([], {
    guard,
    accounts,
    onPlainRequest: handler,
    maxReceiveBytes: 0,
    maxConcurrentStreams: MAX_CONCURRENT_STREAMS,
    keepaliveTimeMs: Infinity,
    keepaliveTimeoutMs: Infinity,
  });
  return { handler, http1, http2 };
}

/**
 * A GET is answered after its client has closed the sending side, as `nc` does in a probe. For any other request that is a hang-up,
 * as in etcd: the call is cancelled.
 */
function withHalfClose(handler: RequestListener): SerialRequestHandler {
  return (request, response, hasNext) => {
    const { socket, method } = request;
    if (method !== "GET" && socket.readableEnded) return void socket.destroy();
    socket.allowHalfOpen = method === "GET";
    // Until the next one begins, and decides for itself.
    response.prependOnceListener("close", () => (socket.allowHalfOpen = hasNext()));
    handler(request, response);
  };
}

/** Input counts from when it is read until its request has been answered. */
function countBuffers(server: HttpServer, accounts: SocketAccounts): void {
  server.on("connection", (socket: Socket) => accounts.pollHttp1(socket));
  server.on("request", (request, response) => {
    const { socket } = request;
    // By itself: the end of the request before it clears the socket's count.
    const headerAccount = accounts.openCall(socket);
    headerAccount.keep(estimateHeaderBytes(request) + UNARY_CALL_BYTES);
    response.once("close", () => {
      headerAccount.close();
      accounts.onParsed(socket, Infinity);
    });
  });
}
