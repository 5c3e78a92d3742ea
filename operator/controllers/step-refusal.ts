import { isFault, KubeError } from "../kube/kube-error.ts";
import type { Refusal } from "../plan/cluster/refusal.ts";
import type { Step } from "../plan/cluster/step.ts";
import { ForeignObjectError } from "./foreign-object-error.ts";
import { NoConsentError } from "./store/require-consent.ts";
import { UnfitSecretError } from "./tls/unfit-secret-error.ts";

/** The length to which the API server's message is truncated, so that it fits into a condition. */
const MAX_MESSAGE_LENGTH = 600;
/**
 * The admission plugin OwnerReferencesPermissionEnforcement learns of a new CRD only every 30 seconds. Until then it
 * forbids objects with an owner of that kind, and only this text tells that from a missing permission (Kubernetes
 * plugin/pkg/admission/gc/gc_admission.go).
 */
const UNKNOWN_OWNER_KIND = "cannot find RESTMapping";

/** The reason and message of a refusal. */
export type RefusalDetails = Pick<Refusal, "reason" | "message">;

/**
 * Classifies a step's error as a refusal, which is a failure that persists until a user intervenes. The API server may
 * find the request forbidden or invalid, or a quota or an admission webhook may block it. Another owner's object may
 * have the required name, or a provided Secret may be unusable. Returns undefined for any other failure, after which
 * the next reconcile plans again.
 */
export function stepRefusal(error: unknown, step: Step): RefusalDetails | undefined {
  if (error instanceof ForeignObjectError) return { reason: "ForeignObject", message: error.message };
  if (error instanceof UnfitSecretError || error instanceof NoConsentError)
    return { reason: "ObjectRefused", message: error.message };
  // The status write has just succeeded, so a server error or a timeout does not mean that the API server is down.
  if (!isRefusal(error)) return undefined;
  const truncated =
    error.message.length > MAX_MESSAGE_LENGTH ? `${error.message.slice(0, MAX_MESSAGE_LENGTH)}…` : error.message;
  return { reason: "ObjectRefused", message: `the API server rejected the request to ${truncated}${adviceFor(step)}` };
}

/** Checks whether a write was rejected. A webhook that does not respond shows up as a server error or a timeout. */
export function isRefusal(error: unknown): error is KubeError {
  if (isFault(error, "Forbidden") && error.message.includes(UNKNOWN_OWNER_KIND)) return false;
  return (
    isFault(error, "Forbidden", "Invalid", "Timeout") || (error instanceof KubeError && (error.status ?? 0) >= 500)
  );
}

function adviceFor(step: Step): string {
  const isExpansion = step.kind === "ApplyObject" && step.object === "PersistentVolumeClaim";
  return isExpansion ? " (to cancel the expansion, revert spec.storage.size or remove spec.storage.autoGrow)" : "";
}
