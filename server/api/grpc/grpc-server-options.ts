import type { RequestListener } from "node:http";
import type { ClientGuard } from "../../lib/ports/client-guard.ts";
import type { CallObservers } from "../../lib/rpc/call-observers.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import type { SocketAccounts } from "./listener/socket-accounts.ts";

/** The limits and callbacks of a gRPC server. */
export interface GrpcServerOptions extends CallObservers {
  /** The maximum size of a request message. */
  readonly maxReceiveBytes: number;
  readonly maxConcurrentStreams: number;
  /** An additional limit on concurrent streams. It applies to TLS connections on a port that also serves plain HTTP. */
  readonly maxTlsStreams?: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** The minimum interval between a client's pings. Undefined means no limit. */
  readonly minPingIntervalMs?: number;
  /** The error text for a request that cannot be decoded. Defaults to the decoder's own message. */
  readonly unreadableText?: string;
  /** Handles HTTP/2 requests that are not gRPC calls. If it is unset, they are treated as calls and refused. */
  readonly onPlainRequest?: RequestListener;
  /** Tracks the memory that clients use. If it is unset, there is no limit. */
  readonly accounts?: SocketAccounts | undefined;
  /** Reports bugs, and confines each one to the call in which it occurred. */
  readonly guard: ClientGuard;
  /** Called when a request message has arrived. */
  readonly onReceived?: (method: BoundMethod, bytes: number) => void;
  /** Called when a response message is sent. The objects from which it was encoded can soon be garbage collected. */
  readonly onSent?: (method: BoundMethod, bytes: number) => void;
  /** Called with the size of a response buffer that will not be reused and is left to the garbage collector. */
  readonly onGarbage?: (bytes: number) => void;
}
