import type { GrpcServerOptions } from "./grpc-server-options.ts";
import type { HandledSession } from "./request-handler.ts";

/** Where a call comes from. */
export interface Caller {
  readonly session: HandledSession;
  readonly options: GrpcServerOptions;
  /** The address of its host. */
  readonly host: string;
  /** Its address and port, for the log. */
  readonly remote: string;
  /** The common name in the certificate that the client has shown; undefined: it has shown none. */
  peerCommonName(): string | undefined;
}
