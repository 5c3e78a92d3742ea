import type { Operation } from "./operation.ts";
import type { ClusterReason } from "../../types/cluster/condition-reason.ts";
import type { Step } from "./step.ts";
import type { TakeOverStatus } from "../../types/cluster-spec/takeover-schema.ts";

/**
 * The result of planning: the next step, and the reason for it.
 *
 * The controller executes a decision in this order:
 * 1. Write `operation` to `status.operation` if it differs. Undefined clears the field.
 * 2. Execute the step, but only if that write succeeded.
 * 3. Observe again.
 */
export interface Decision {
  readonly step: Step;
  /** The operation that is in progress from this decision onward. */
  readonly operation?: Operation;
  /** The new value of `status.takeOver.phase`. */
  readonly takeOverPhase?: TakeOverStatus["phase"];
  /** Whether the message advises a person to start a cluster in this site, by an adoption or a restore. */
  readonly advisesStart?: true;
  readonly reason: ClusterReason;
  /** Tells users what the operator is doing or waiting for, and since when. It changes only when the state does. */
  readonly message: string;
}
