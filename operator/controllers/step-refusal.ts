import { isFault, KubeError } from "../kube/kube-error.ts";
import type { Refusal } from "../plan/cluster/refusal.ts";
import type { Step } from "../plan/cluster/step.ts";
import { ForeignObjectError } from "./foreign-object-error.ts";
import { UnfitSecretError } from "./tls/unfit-secret-error.ts";

/** As much of the API server's words as a condition can bear. */
const MAX_MESSAGE_LENGTH = 600;

/** What is not taken, and why, in words. */
export type RefusalDetails = Pick<Refusal, "reason" | "message">;

/**
 * Why a step cannot be done, if that is for as long as nobody does anything about it: the API server forbids it or finds it
 * invalid, a quota or an admission webhook is in the way, or something that belongs to somebody else. Undefined: it was
 * another kind of failure, and the next look decides anew.
 */
export function stepRefusal(error: unknown, step: Step): RefusalDetails | undefined {
  if (error instanceof ForeignObjectError) return { reason: "ForeignObject", message: error.message };
  if (error instanceof UnfitSecretError) return { reason: "ObjectRefused", message: error.message };
  // The status was written just before, so it is not the server that is away.
  if (!isRefusal(error)) return undefined;
  const truncated =
    error.message.length > MAX_MESSAGE_LENGTH ? `${error.message.slice(0, MAX_MESSAGE_LENGTH)}…` : error.message;
  return { reason: "ObjectRefused", message: `the API server rejected the request to ${truncated}${adviceFor(step)}` };
}

/** Whether a write was turned down. A webhook that does not answer shows as an error of the server, or as a time-out. */
export function isRefusal(error: unknown): error is KubeError {
  return (
    isFault(error, "Forbidden", "Invalid", "Timeout") || (error instanceof KubeError && (error.status ?? 0) >= 500)
  );
}

function adviceFor(step: Step): string {
  const isGrowth = step.kind === "ApplyObject" && step.object === "PersistentVolumeClaim";
  return isGrowth ? " (to cancel the expansion, revert spec.storage.size or remove spec.storage.autoGrow)" : "";
}
