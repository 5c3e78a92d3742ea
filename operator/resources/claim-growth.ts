import type { EtcdCluster } from "../types/etcd-cluster.ts";
import { quantityValue } from "../types/quantity.ts";
import type { ExistingClaim } from "./member-claim.ts";
import { renewalCause } from "./volume-renewal.ts";
import { wantedVolumeSize } from "./volume-size.ts";

/** The part of a claim that says how large it is to be. */
export interface ClaimSize extends ExistingClaim {
  readonly status?: { readonly phase?: string };
}

/** A merge patch that asks for a larger volume. */
export interface ClaimGrowth {
  readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } };
}

/**
 * What to change in a claim that is smaller than the spec wants; undefined if it is not. A StatefulSet's claim template
 * cannot change, so claims grow one by one, also those of members that come later. They never shrink.
 */
export function claimGrowth(cluster: EtcdCluster, claim: ClaimSize): ClaimGrowth | undefined {
  // The API server expands only bound claims.
  if (claim.status?.phase === "Pending") return undefined;
  if (renewalCause(cluster, claim) !== undefined) return undefined;
  const current = quantityValue(claim.spec?.resources?.requests?.["storage"] ?? "");
  const size = wantedVolumeSize(cluster);
  const wanted = quantityValue(size);
  if (current === undefined || wanted === undefined || current >= wanted) return undefined;
  return { spec: { resources: { requests: { storage: size } } } };
}
