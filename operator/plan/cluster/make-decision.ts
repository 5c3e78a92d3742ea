import { timestamp } from "../../types/condition.ts";
import type { Decision } from "./decision.ts";
import type { Observation } from "./observation.ts";
import type { Operation } from "./operation.ts";
import type { ClusterReason } from "../../types/cluster/condition-reason.ts";
import type { None, Step, Wait } from "./step.ts";

/**
 * The delay until the next reconcile, depending on what the operator is waiting for. Some changes cause no watch event.
 */
export const RETRY_MS = {
  /** A member process that is starting, catching up or electing a leader. */
  memberProcess: 1000,
  /** A pod or a claim. Its changes also cause watch events. */
  pod: 5000,
  /** A problem that only a person can fix. */
  manualFix: 30_000,
} as const;

/**
 * Builds a decision to execute `step`. If the step is part of an operation, its kind becomes that operation's phase.
 */
export function act(
  step: Exclude<Step, None | Wait>,
  reason: ClusterReason,
  message: string,
  inFlight?: Operation,
): Decision {
  return { step, reason, message, ...(inFlight && { operation: { ...inFlight, phase: step.kind } }) };
}

/** Builds a decision to wait and reconcile again after `retryMs`. The given operation keeps its current phase. */
export function wait(reason: ClusterReason, message: string, retryMs: number, inFlight?: Operation): Decision {
  return { step: { kind: "Wait", retryMs }, reason, message, ...(inFlight && { operation: inFlight }) };
}

/**
 * Returns the operation in progress if it has this type and target, and a new operation otherwise. To add details, such
 * as the joining member, the caller spreads the result.
 */
export function operationFor(
  { nowMs, recorded }: Observation,
  type: Operation["type"],
  target: string,
  phase: Operation["phase"] = "Wait",
): Operation {
  const inFlight = recorded.operation;
  if (inFlight?.type === type && inFlight.target === target) return inFlight;
  return { type, phase, target, startedMs: nowMs, attempt: 1 };
}

/** Formats "since <timestamp>". Unlike an elapsed time, this keeps a message unchanged while it is true. */
export function since(ms: number): string {
  return `since ${timestamp(ms)}`;
}
