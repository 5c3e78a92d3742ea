import type { Socket } from "node:net";
import type { ConnectionLimits } from "../http2/connection.ts";
import type { RequestEvents } from "../http2/request-events.ts";
import { formatRemoteAddress } from "../../lib/ports/guard-socket.ts";
import type { RequestHeaders } from "../http2/request-headers.ts";
import { tlsPeerOf } from "../../lib/rpc/tls-peer.ts";
import { type CallTable, isGrpcRequest } from "./call-request.ts";
import { trailersOnlyResponse } from "./call-status.ts";
import type { Caller } from "./caller.ts";
import type { GrpcServerOptions } from "./grpc-server-options.ts";
import { Http2Session } from "./http2-session.ts";
import { PlainExchange } from "./plain-exchange.ts";
import type { HandledSession, HandledStream, RequestHandler } from "./request-handler.ts";
import type { SocketAccounts } from "./listener/socket-accounts.ts";
import { StreamingCall } from "./streaming-call.ts";
import { UnaryCall } from "./unary-call.ts";

/** Under overload, the messages of this method go before other work, because a late renewal loses a lease. */
const URGENT_METHOD = "/etcdserverpb.Lease/LeaseKeepAlive";

/** One client connection. It routes each request to a gRPC or plain HTTP handler. */
export class GrpcConnection implements Caller, RequestEvents<RequestHandler> {
  readonly session: HandledSession;
  readonly options: GrpcServerOptions;
  readonly host: string;
  readonly remote: string;
  readonly #calls: CallTable;
  #commonName: string | undefined;
  #isCommonNameKnown = false;

  constructor(
    socket: Socket,
    calls: CallTable,
    options: GrpcServerOptions,
    limits: ConnectionLimits,
    accounts: SocketAccounts,
  ) {
    this.options = options;
    // Read the address now, because a closed socket does not provide it.
    this.host = socket.remoteAddress ?? "";
    this.remote = formatRemoteAddress(socket);
    this.#calls = calls;
    const work = { name: `connection from ${this.remote}`, fail: () => void socket.destroy() };
    const guarded = (task: () => void): void => options.guard.run(work, task);
    this.session = new Http2Session<RequestHandler>({ socket, limits, accounts, events: this, guarded });
  }

  peerCommonName(): string | undefined {
    if (!this.#isCommonNameKnown) {
      this.#commonName = tlsPeerOf(this.session.socket)?.commonName;
      this.#isCommonNameKnown = true;
    }
    return this.#commonName;
  }

  drain(): void {
    this.session.drain();
  }

  onRequest(stream: HandledStream, headers: RequestHeaders, isEnd: boolean): void {
    const { onPlainRequest } = this.options;
    if (!onPlainRequest || (isGrpcRequest(headers) && !this.#calls.isEmpty)) this.#startCall(stream, headers);
    else stream.owner = new PlainExchange(this.session, stream, headers, onPlainRequest);
    if (isEnd) stream.owner?.onData(EMPTY, true);
  }

  onData({ owner }: HandledStream, bytes: Uint8Array, isEnd: boolean): void {
    owner?.onData(bytes, isEnd);
  }

  onReset({ owner }: HandledStream): void {
    owner?.onReset();
  }

  onSent({ owner }: HandledStream): void {
    owner?.onSent();
  }

  #startCall(stream: HandledStream, headers: RequestHeaders): void {
    const request = this.#calls.parseRequest(headers);
    if ("refusal" in request) {
      this.session.streams.end(stream, trailersOnlyResponse(request.refusal, request.httpStatus));
      this.session.flushSoon();
      return;
    }
    const { method, timeoutMs } = request;
    if (method.path === URGENT_METHOD) this.session.streams.markUrgent(stream);
    const incomingCall = { caller: this, stream, headers, timeoutMs };
    stream.owner =
      method.kind === "unary" ? new UnaryCall(incomingCall, method) : new StreamingCall(incomingCall, method);
  }
}

const EMPTY = new Uint8Array(0);
