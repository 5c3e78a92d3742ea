import { timestamp } from "../../types/condition.ts";
import type { Decision } from "./decision.ts";
import type { Observation } from "./observation.ts";
import type { Operation } from "./operation.ts";
import type { ClusterReason } from "../../types/cluster/condition-reason.ts";
import type { None, Step, Wait } from "./step.ts";

/**
 * The delay until the next reconcile, depending on what the operator is waiting for. The operator polls because some
 * changes cause no watch event.
 */
export const RETRY_MS = {
  /** For a member process that is starting, catching up or electing a leader. */
  memberProcess: 1000,
  /** For a pod or a PersistentVolumeClaim, whose changes also cause watch events. */
  pod: 5000,
  /** For a problem that a user has to fix. */
  manualFix: 30_000,
} as const;

/**
 * Builds a decision to execute `step`. If the step is part of a multi-step operation such as a rollout (`inFlight`),
 * the step's kind becomes the operation's phase.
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

/** Builds a decision to wait until a person gives a cluster without an ID its data. */
export function adviseStart(reason: ClusterReason, message: string, inFlight: Operation | undefined): Decision {
  return { ...wait(reason, message, RETRY_MS.manualFix, inFlight), advisesStart: true };
}

/** Checks whether a decision has no step to execute. */
export function isPassive({ step }: Decision): boolean {
  return step.kind === "None" || step.kind === "Wait";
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

/** Formats "since <timestamp>". Unlike an elapsed time, a timestamp does not change the message on every reconcile. */
export function since(ms: number): string {
  return `since ${timestamp(ms)}`;
}
