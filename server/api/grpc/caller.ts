import type { GrpcServerOptions } from "./grpc-server-options.ts";
import type { HandledSession } from "./request-handler.ts";

/** The client connection that a call arrived on. */
export interface Caller {
  readonly session: HandledSession;
  readonly options: GrpcServerOptions;
  /** The client's IP address. */
  readonly host: string;
  /** The client's address and port, for the log. */
  readonly remote: string;
  /** Returns the common name in the client's certificate, or undefined if it presented none. */
  peerCommonName(): string | undefined;
  /** Sends a GOAWAY, and lets the running calls finish. */
  drain(): void;
}
