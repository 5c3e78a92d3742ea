import { createServer, type RequestListener, type Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import type { ClientGuard } from "../../../lib/ports/client-guard.ts";
import { UNARY_CALL_BYTES } from "../../../lib/memory/client-limits.ts";
import { estimateHeaderBytes } from "../../../lib/rpc/header-bytes.ts";
import { GrpcServer } from "../grpc-server.ts";
import { Http1Connections } from "./http1-connections.ts";
import { serializeRequests, type SerialRequestHandler } from "./serialize-requests.ts";
import { paceUploads } from "./pace-uploads.ts";
import { paceInput } from "../listener/paced-input.ts";
import { guardRequests, type HttpResponder } from "./guarded-requests.ts";
import type { SocketAccounts } from "../listener/socket-accounts.ts";

/** Go's DefaultMaxHeaderBytes. */
const MAX_HEADER_BYTES = 1024 * 1024;
/**
 * Requests with more headers than this are refused. A megabyte of empty headers would use ten megabytes of heap and
 * take 100 ms to parse.
 */
const MAX_HEADERS = 4096;
/** A client may take this long to send its headers (etcd's ReadHeaderTimeout). */
const HEADERS_TIMEOUT_MS = 5 * 60 * 1000;
/** Go's default for HTTP/2 servers. */
const MAX_CONCURRENT_STREAMS = 250;

/** An HTTP/1.1 and an HTTP/2 server that share one handler. Neither listens: the caller passes connections to them. */
export interface HttpServers {
  readonly handler: RequestListener;
  readonly http1: HttpServer;
  readonly http1Connections: Http1Connections;
  readonly http2: GrpcServer;
}

/**
 * Starts the timeout checks of a server that does not listen itself. Node starts them only on the "listening" event.
 */
export function enableTimeoutChecks(server: HttpServer): void {
  server.emit("listening");
}

/**
 * Creates plain HTTP servers that behave like Go's: connections may idle indefinitely, and lines may end in a bare LF.
 */
export function httpServers(guard: ClientGuard, respond: HttpResponder, accounts?: SocketAccounts): HttpServers {
  const handler = guardRequests(guard, respond);
  const http1Connections = new Http1Connections();
  const http1 = createServer(
    {
      headersTimeout: HEADERS_TIMEOUT_MS,
      requestTimeout: 0,
      keepAliveTimeout: 0,
      maxHeaderSize: MAX_HEADER_BYTES,
      insecureHTTPParser: true,
      // As in Go, a client that requests an upgrade to HTTP/2 gets an HTTP/1.1 response.
      shouldUpgradeCallback: ({ headers }) => headers.upgrade?.toLowerCase() === "websocket",
    },
    serializeRequests(withHalfClose(http1Connections.track(handler))),
  );
  // Otherwise Node closes a connection when its input ends, regardless of the socket's `allowHalfOpen`.
  Object.assign(http1, { httpAllowHalfOpen: true });
  http1.maxHeadersCount = MAX_HEADERS;
  enableTimeoutChecks(http1);
  http1.prependListener("connection", paceInput);
  http1.prependListener("connection", (socket: Socket) => http1Connections.add(socket));
  // Without a `data` listener, Node's parser reads directly from the socket's handle, which would bypass `paceInput`.
  http1.on("connection", (socket: Socket) => socket.on("data", () => undefined));
  if (accounts) trackRequestMemory(http1, accounts);
  if (accounts) paceUploads(http1, accounts);
  const http2 = new GrpcServer([], {
    guard,
    accounts,
    onPlainRequest: handler,
    maxReceiveBytes: 0,
    maxConcurrentStreams: MAX_CONCURRENT_STREAMS,
    keepaliveTimeMs: Infinity,
    keepaliveTimeoutMs: Infinity,
  });
  return { handler, http1, http1Connections, http2 };
}

/**
 * Lets a GET complete after its client has half-closed the connection, as `nc` does in a health probe. For any other
 * method, a half-close counts as a disconnect and cancels the call, as in etcd.
 */
function withHalfClose(handler: RequestListener): SerialRequestHandler {
  return (request, response, hasNext) => {
    const { socket, method } = request;
    if (method !== "GET" && socket.readableEnded) return void socket.destroy();
    socket.allowHalfOpen = method === "GET";
    // Keep allowing a half-close while another request is queued. That request sets the flag again when it starts.
    response.prependOnceListener("close", () => (socket.allowHalfOpen = hasNext()));
    handler(request, response);
  };
}

/**
 * Counts each request's bytes toward its client's memory usage, from the time they are read until the response is
 * complete.
 */
function trackRequestMemory(server: HttpServer, accounts: SocketAccounts): void {
  server.on("connection", (socket: Socket) => accounts.trackHttp1Buffers(socket));
  server.on("request", (request, response) => {
    const { socket } = request;
    // The headers are counted separately, because the socket's count of buffered input is reset when the previous
    // request ends.
    const headerAccount = accounts.openCall(socket);
    headerAccount.charge(estimateHeaderBytes(request) + UNARY_CALL_BYTES);
    response.once("close", () => {
      headerAccount.close();
      accounts.onParsed(socket, Infinity);
    });
  });
}
