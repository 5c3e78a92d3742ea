import type { Origin } from "../base/fair-queue.ts";
import type { CallAccount } from "./call-account.ts";

/** The call that receives a response. The gRPC server and the HTTP gateway implement it. */
export interface ResponseConsumer extends Origin {
  /** Undefined if the call's memory is not tracked. */
  readonly memory?: CallAccount;
  /** Calls `run` when the response has been sent or dropped, or immediately if that has already happened. */
  onFinished(run: () => void): void;
}
