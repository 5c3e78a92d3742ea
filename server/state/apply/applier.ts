import type { Fault } from "../../lib/base/domain-error.ts";
import type { Index } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { Deferred } from "../mvcc/deferred.ts";
import type { KeyChange } from "../mvcc/events.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import type { PiecedChanges } from "../mvcc/pieced-changes.ts";
import type { Operation } from "./operation.ts";
import type { ApplyEvent, ResponseMessage } from "./outcome.ts";

/** The result of applying one operation. A rejected operation throws a DomainError instead, and changes nothing. */
export interface ApplyResult {
  readonly response: Deferred<ResponseMessage> | undefined;
  readonly changes: readonly KeyChange[];
  readonly piecedChanges?: PiecedChanges | undefined;
  readonly applyEvents: readonly ApplyEvent[];
  /** Set if the operation takes effect but its client still gets an error. */
  readonly fault: Fault | undefined;
  /**
   * Writes the evaluated key changes. It makes no decisions and cannot fail. It is undefined for an operation that
   * never changes keys. Such an operation changes the state directly, within one event-loop iteration, and must finish
   * every step that can fail before its first change.
   */
  readonly write?: () => Slices<void> | undefined;
}

/** The inputs for applying an operation, other than the state. */
export interface ApplyContext {
  /** The index of the log entry. */
  readonly index: Index;
  /** Monotonic time, used for lease expiry. */
  readonly nowMs: number;
  /** Whether a request on this member is waiting for the response. If none is, reads can be skipped. */
  readonly hasWaitingRequest: boolean;
  /** The user who made the request, from the entry's header. */
  readonly username: string;
  readonly authRevision: bigint;
}

/**
 * An operation's result, or a generator that computes it. Most puts never need to yield, and creating a generator would
 * take longer than the put itself.
 */
export type Evaluation = ApplyResult | Fetching<ApplyResult>;

/** Checks whether the result is already available, as opposed to a generator that must still run. */
export function isEvaluated(evaluation: Evaluation): evaluation is ApplyResult {
  return "changes" in evaluation;
}

/**
 * One link in the apply chain, through which every operation passes. Each link but the last is a guard, which rejects
 * the operation or passes it on. The last link evaluates the operation.
 */
export type Applier = (operation: Operation, context: ApplyContext) => Evaluation;

/** Wraps an applier with a check (etcd apply/uber_applier.go: corrupt → capped → auth → quota → backend). */
export type Guard = (next: Applier) => Applier;

/** The result of an operation that has no response and no effect. */
export const EMPTY_RESULT: ApplyResult = { response: undefined, changes: [], applyEvents: [], fault: undefined };
