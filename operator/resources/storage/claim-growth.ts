import { timestamp } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { quantityValue } from "../../types/schema/quantity.ts";
import type { ExistingClaim } from "./member-claim.ts";
import { renewalCause } from "./volume-renewal.ts";
import { desiredVolumeSize } from "./volume-size.ts";

/** The fields of a claim that hold its requested size and its capacity. */
export interface ClaimSize extends ExistingClaim {
  readonly status?: { readonly phase?: string; readonly capacity?: Readonly<Record<string, string>> };
}

/** A merge patch that requests a larger volume. */
export interface ClaimGrowth {
  readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } };
}

/**
 * Returns the patch that expands a PersistentVolumeClaim to the desired size. Returns undefined if no change is needed,
 * if the claim is still pending, or if it is due to be replaced. A StatefulSet's claim template is immutable, so the
 * operator expands each claim individually, including those of members that are added later.
 *
 * A volume that is large enough is left unchanged. If the spec lowers the size during an unfinished expansion, the
 * patch requests the lower size.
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
  // Ignore a difference of less than one byte, because the API server rounds to whole bytes.
  if (capacity >= desired || Math.abs(current - desired) < 1) return undefined;
  return { spec: { resources: { requests: { storage: size } } } };
}

/** Adds the time of the request to the patch, because Kubernetes does not record it. */
export function withRequestTime(growth: ClaimGrowth, nowMs: number): ClaimGrowth & { readonly metadata: object } {
  return { ...growth, metadata: { annotations: { [ANNOTATIONS.expansionRequestedAt]: timestamp(nowMs) } } };
}
