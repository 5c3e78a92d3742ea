import { RETRY_MS, wait } from "./make-decision.ts";
import type { Decision } from "./decision.ts";
import type { Observation } from "./observation.ts";
import type { Refusal } from "./refusal.ts";
import type { Step } from "./step.ts";

/** The number of refusal messages that are reported in full. The rest are only counted. */
const MAX_REPORTED_REFUSALS = 3;
/**
 * Part of the error that Kubernetes' admission plugin PersistentVolumeClaimResize returns if a claim cannot be
 * expanded.
 */
const EXPANSION_UNSUPPORTED_TEXT = "must support resize";

/**
 * Returns the key under which a step backs off after the API server refuses it. Steps with that key are delayed until
 * the retry time. The key identifies the target of the write, so that one refusal does not block unrelated steps.
 */
export function refusalKey(step: Step): string {
  if (step.kind === "ApplyObject") return `${step.kind} ${step.object} ${step.name}`;
  if (step.kind === "DeletePod") return `${step.kind} ${step.name}`;
  return step.kind === "DeleteClaim" || step.kind === "MarkClaim" ? `${step.kind} ${String(step.ordinal)}` : step.kind;
}

/** Checks whether the step was refused and its retry time has not been reached. */
export function isBackingOff({ refusals, nowMs }: Observation, step: Step): boolean {
  const key = refusalKey(step);
  return refusals.some((refusal) => refusal.key === key && refusal.retryAtMs > nowMs);
}

/**
 * Returns the decision, or undefined if its step is backing off, so that rules that do not depend on the step can run.
 */
export function unlessBackingOff(observation: Observation, decision: Decision | undefined): Decision | undefined {
  return decision && isBackingOff(observation, decision.step) ? undefined : decision;
}

/** Returns the decision, or a decision to wait if its step is backing off. The wait keeps the operation in progress. */
export function waitIfBackingOff(observation: Observation, decision: Decision): Decision {
  if (!isBackingOff(observation, decision.step)) return decision;
  return wait("ObjectRefused", decision.message, RETRY_MS.pod, observation.recorded.operation);
}

/**
 * Returns the refusals that prevent the cluster from matching its spec. Two kinds do not count:
 * - A ConfigMap that has a different owner. An application may have used that name long before the operator needed it.
 *   This only causes an event, and the cluster is unaffected.
 * - An unsupported volume expansion, if the spec allows replacing the volume instead.
 */
export function seriousRefusals({ refusals, cluster }: Observation): readonly Refusal[] {
  const foreignConfig = refusalKey({ kind: "ApplyObject", object: "ConfigMap", name: "" });
  return refusals
    .filter(({ key, reason }) => reason !== "ForeignObject" || !key.startsWith(foreignConfig))
    .filter(({ message }) => cluster.renewsVolumes !== true || !message.includes(EXPANSION_UNSUPPORTED_TEXT));
}

/** Checks whether the claim's StorageClass cannot expand it, and the spec allows replacing the claim instead. */
export function isExpansionUnsupported({ refusals, cluster }: Observation, claim: string): boolean {
  const expansionKey = refusalKey({ kind: "ApplyObject", object: "PersistentVolumeClaim", name: claim });
  const isRefused = refusals.some(
    ({ key, message }) => key === expansionKey && message.includes(EXPANSION_UNSUPPORTED_TEXT),
  );
  return isRefused && cluster.renewsVolumes === true;
}

/** Joins the refusals into one message. */
export function refusalText({ refusals }: Pick<Observation, "refusals">): string {
  const messages = [...new Set(refusals.map(({ message }) => message))].toSorted();
  const others = messages.length - MAX_REPORTED_REFUSALS;
  return [
    ...messages.slice(0, MAX_REPORTED_REFUSALS),
    ...(others > 0 ? [`${String(others)} more requests were rejected`] : []),
  ].join("; ");
}
