import { quantityValue } from "../types/schema/quantity.ts";
import { SHORT_CALL_LIMITS } from "./api-call.ts";
import type { KubeClient } from "./kube-client.ts";
import { isFault, KubeError } from "./kube-error.ts";
import type { DesiredKubeObject } from "./kube-object.ts";
import type { ResourceKind } from "./resource-kind.ts";

/** The error of Kubernetes' ResourceQuota admission plugin. It lists only the resources that are exceeded. */
const EXCEEDED_QUOTA = /exceeded quota: \S+, requested: (\S+), used: (\S+), limited: (\S+)/;
/**
 * Matches the authorizer's error. It means that the operator lacks a permission, not that the object is unacceptable.
 */
const NOT_AUTHORIZED = /cannot create resource "/;

/**
 * Matches the error for an admission webhook that declares side effects. The API server calls such a webhook only for a
 * real request, never for a dry run.
 */
const NO_DRY_RUN = /admission webhook .* does not support dry run/;

/** Returns how much of a ResourceQuota's resource the object to be replaced uses. */
export type QuotaUsage = (resource: string) => number;

/**
 * Checks with a dry run whether the API server would accept an object once the existing object of the same name is
 * deleted. Returns the server's error message if it would not. An inconclusive dry run counts as accepted.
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
    // The API server checks for a name conflict only after validation and admission, so the object has passed both.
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
  // A timeout without an HTTP status occurred on the client side. Slow webhooks might still have admitted the object
  // later.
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

/** Parses a list of resource amounts, such as `limits.memory=512Mi,pods=1`. */
function parseAmounts(list: string): ReadonlyMap<string, number> {
  const pairs = list.split(",").map((pair) => pair.split("="));
  return new Map(pairs.map(([resource = "", amount = ""]) => [resource, quantityValue(amount) ?? 0]));
}
