import type { RequestListener } from "node:http";
import type { ClientGuard } from "../ports/client-guard.ts";
import type { CallRecord } from "../rpc/call-record.ts";
import type { BoundMethod } from "../rpc/service.ts";
import type { Code } from "../rpc/status.ts";
import type { SocketAccounts } from "./socket-accounts.ts";

/** How a transport is set up and whom it tells about what. */
export interface GrpcServerOptions {
  /** Bytes of the largest request message. */
  readonly maxReceiveBytes: number;
  readonly maxConcurrentStreams: number;
  /** A second limit for them, with TLS on a port that also serves HTTP. */
  readonly maxTlsStreams?: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** How far apart a client's pings have to be; undefined: any distance is fine. */
  readonly minPingIntervalMs?: number;
  /** Why bytes are no message; the decoder's own words without it. */
  readonly unreadableText?: string;
  /** Answers HTTP/2 requests that are no calls; without it they are refused as such. */
  readonly onPlainRequest?: RequestListener;
  /** Where the memory that clients hold is counted; without it there is no limit. */
  readonly accounts?: SocketAccounts | undefined;
  /** Told of bugs; each call is work of its own. */
  readonly guard: ClientGuard;
  /** `clientVersion` is what the client says of itself, if it does. */
  readonly onCallStart?: (method: BoundMethod, clientVersion: string | undefined) => void;
  readonly onCallEnd?: (method: BoundMethod, code: Code, durationMs: number, record?: CallRecord) => void;
  /** A request of so many bytes has come. */
  readonly onReceived?: (method: BoundMethod, bytes: number) => void;
  /** A response of so many bytes is on its way: what it was made of is garbage soon. */
  readonly onSent?: (method: BoundMethod, bytes: number) => void;
  /** A message is in memory that is not used again. */
  readonly onGarbage?: (bytes: number) => void;
}
