import type { CallMemory } from "./call-memory.ts";

/** The call that a response is built for, as the memory budgets see it. The gRPC server and the HTTP gateway implement it. */
export interface ResponseConsumer {
  /** The client's address. All clients of one host use the same share of a budget. */
  readonly host: string;
  /** The same object for all calls of one connection. */
  readonly connection: object;
  /** Undefined if the call's memory is not accounted for. */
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
