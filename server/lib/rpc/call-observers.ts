import type { WaitSources } from "../base/wait-sources.ts";
import type { CallRecord } from "./call-record.ts";
import type { BoundMethod } from "./service.ts";
import type { Code } from "./status.ts";

/** The callbacks through which gRPC and the JSON gateway report their calls. */
export interface CallObservers {
  readonly waitSources?: WaitSources | undefined;
  /** Called when a call's handler starts. `clientVersion` is the API version in the client's metadata, if there is one. */
  readonly onCallStart?: ((method: BoundMethod, clientVersion: string | undefined) => void) | undefined;
  readonly onCallEnd?: ((method: BoundMethod, code: Code, durationMs: number, record: CallRecord) => void) | undefined;
  /** Called when a stream has sent a response. */
  readonly onStreamed?: ((record: CallRecord) => void) | undefined;
}
