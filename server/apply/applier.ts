import type { Fault } from "../base/domain-error.ts";
import type { Index } from "../base/ids.ts";
import type { Slices } from "../base/slices.ts";
import type { Deferred } from "../mvcc/deferred.ts";
import type { KeyChange } from "../mvcc/events.ts";
import type { Fetching } from "../mvcc/fetching.ts";
import type { Operation } from "./operation.ts";
import type { Fact, ResponseMessage } from "./outcome.ts";

/** What applying one operation leads to. A refused operation throws a DomainError instead, and changes nothing. */
export interface Applied {
  readonly response: Deferred<ResponseMessage> | undefined;
  readonly changes: readonly KeyChange[];
  readonly facts: readonly Fact[];
  /** Set where the operation takes effect and is answered with an error all the same. */
  readonly fault: Fault | undefined;
  /**
   * Writes the keys that have been worked out: it decides nothing and cannot fail. Undefined where no key changes: what
   * else there is takes one turn, and everything that may fail comes before the first change there.
   */
  readonly write?: () => Slices<void> | undefined;
}

/** What an operation is applied with, besides the state. */
export interface ApplyContext {
  /** Of the entry. */
  readonly index: Index;
  /** Monotonic, for lease expiry. */
  readonly nowMs: number;
  /** Somebody on this member waits for the answer; else reads need not be done. */
  readonly isWaiting: boolean;
  /** On whose behalf: what the entry's header says. */
  readonly username: string;
  readonly authRevision: bigint;
}

/** An operation that is worked out already, or the work. Most puts need no pauses, and a generator costs more than they do. */
export type Applying = Applied | Fetching<Applied>;

/** Whether nothing is left to work out. */
export function isEvaluated(applying: Applying): applying is Applied {
  return "changes" in applying;
}

/** One link of the chain: guards refuse or pass on, the last one works it out. */
export type Apply = (operation: Operation, context: ApplyContext) => Applying;

/** Puts a concern in front of an applier (etcd apply/uber_applier.go: corrupt → capped → auth → quota → backend). */
export type Guard = (next: Apply) => Apply;

/** Nothing to answer and nothing happened. */
export const EMPTY_RESULT: Applied = { response: undefined, changes: [], facts: [], fault: undefined };
