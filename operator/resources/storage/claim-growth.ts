import { timestamp } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { quantityValue } from "../../types/schema/quantity.ts";
import type { ExistingClaim } from "./member-claim.ts";
import { renewalCause } from "./volume-renewal.ts";
import { desiredVolumeSize } from "./volume-size.ts";

/** The part of a claim that says how large it is to be. */
export interface ClaimSize extends ExistingClaim {
  readonly status?: { readonly phase?: string; readonly capacity?: Readonly<Record<string, string>> };
}

/** A merge patch that asks for a larger volume. */
export interface ClaimGrowth {
  readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } };
}

/**
 * What to change in a claim that is smaller than the spec wants; undefined if it is not. A StatefulSet's claim template
 * cannot change, so claims grow one by one, also those of members that come later. A volume that is large enough is left
 * alone. An unfinished expansion to a size that the spec has since lowered gets the lower size.
 */
export function claimGrowth(cluster: EtcdCluster, claim: ClaimSize): ClaimGrowth | undefined {
  // The API server expands only bound claims.
  if (claim.status?.phase === "Pending") return undefined;
  if (renewalCause(cluster, claim) !== undefined) return undefined;
  const current = quantityValue(claim.spec?.resources?.requests?.["storage"] ?? "");
  const size = desiredVolumeSize(cluster);
  const desired = quantityValue(size);
  if (current === undefined || desired === undefined) return undefined;
  const capacity = quantityValue(claim.status?.capacity?.["storage"] ?? "") ?? current;
  // The API server rounds a fraction of a byte.
  if (capacity >= desired || Math.abs(current - desired) < 1) return undefined;
  return { spec: { resources: { requests: { storage: size } } } };
}

/** Adds the time of the request to the patch, because Kubernetes does not record it. */
export function withRequestTime(growth: ClaimGrowth, nowMs: number): ClaimGrowth & { readonly metadata: object } {
  return { ...growth, metadata: { annotations: { [ANNOTATIONS.expansionRequestedAt]: timestamp(nowMs) } } };
}
