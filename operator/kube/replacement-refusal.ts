import { quantityValue } from "../types/schema/quantity.ts";
import { SHORT_CALL_LIMITS } from "./api-call.ts";
import type { KubeClient } from "./kube-client.ts";
import { isFault, KubeError } from "./kube-error.ts";
import type { DesiredKubeObject } from "./kube-object.ts";
import type { ResourceKind } from "./resource-kind.ts";

/** The error of Kubernetes' ResourceQuota admission plugin. It lists only the resources that are exceeded. */
const EXCEEDED_QUOTA = /exceeded quota: \S+, requested: (\S+), used: (\S+), limited: (\S+)/;
/** The error of the authorizer, which is about the operator and not about the object. */
const NOT_AUTHORIZED = /cannot create resource "/;

/** The error for a webhook that declares side effects. The API server does call it for a real object. */
const NO_DRY_RUN = /admission webhook .* does not support dry run/;

/** How much of a quota's resource the old object uses. */
export type QuotaUsage = (resource: string) => number;

/**
 * Asks the API server whether it would accept an object once the existing one of the same name is gone. Returns its
 * error if it would not. A dry run that proves nothing about the real object counts as accepted.
 */
export async function replacementRefusal(
  client: KubeClient,
  kind: ResourceKind,
  replacement: DesiredKubeObject,
  oldUsage: QuotaUsage,
): Promise<string | undefined> {
  try {
    await client.dryRunCreate(kind, replacement, SHORT_CALL_LIMITS);
    return undefined;
  } catch (error) {
    // The API server checks the name only after validation and admission.
    if (isFault(error, "AlreadyExists")) return undefined;
    if (isInconclusive(error)) return undefined;
    if (isFault(error, "Forbidden")) return fitsQuota(error.message, oldUsage) ? undefined : error.message;
    // An admission webhook that is down causes a server error, and would do so for the real object too.
    const isServerError = error instanceof KubeError && (error.status ?? 0) >= 500;
    if (isServerError || isFault(error, "Invalid", "Timeout")) return error.message;
    throw error;
  }
}

function isInconclusive(error: unknown): boolean {
  // A timeout without a status is the operator's own. Slow webhooks might still admit the object after it.
  if (isFault(error, "Timeout")) return error.status === undefined;
  if (isFault(error, "Forbidden")) return NOT_AUTHORIZED.test(error.message);
  return isFault(error, "Invalid") && NO_DRY_RUN.test(error.message);
}

/** Whether the error is about a quota that is exceeded only because the old object still counts against it. */
function fitsQuota(message: string, oldUsage: QuotaUsage): boolean {
  const [requested, used, limited] = (EXCEEDED_QUOTA.exec(message) ?? []).slice(1).map(parseAmounts);
  if (!requested || !used || !limited) return false;
  return [...requested].every(([resource, amount]) => {
    const usageAfterReplacement = (used.get(resource) ?? 0) - oldUsage(resource) + amount;
    return Math.round(1000 * usageAfterReplacement) <= Math.round(1000 * (limited.get(resource) ?? Infinity));
  });
}

/** Parses `limits.memory=512Mi,pods=1`. */
function parseAmounts(list: string): ReadonlyMap<string, number> {
  const pairs = list.split(",").map((pair) => pair.split("="));
  return new Map(pairs.map(([resource = "", amount = ""]) => [resource, quantityValue(amount) ?? 0]));
}
