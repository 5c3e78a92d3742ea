import type { CallMemory } from "./call-memory.ts";

/**
 * The call that receives a response. This interface has the parts of a call that the limits on response memory need.
 * The gRPC server and the HTTP gateway implement it.
 */
export interface ResponseConsumer {
  /** The client's address. Memory for responses is divided among hosts, so all clients on one host share a limit. */
  readonly host: string;
  /** Identifies the connection. All calls on one connection pass the same object. */
  readonly connection: object;
  /** The call's memory account. Undefined if the call's memory is not tracked. */
  readonly memory?: CallMemory;
  /** Whether the connection has a large backlog of unsent responses. */
  readonly hasSendBacklog: boolean;
  /** How many copies of a response the transport holds at a time. */
  readonly copies: number;
  /** Calls `run` when the response has been sent or dropped, or immediately if that has already happened. */
  onFinished(run: () => void): void;
  /** Cancels the call and drops its response. */
  abort(): void;
}
