import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { quantityValue } from "../../types/schema/quantity.ts";
import { claimSettings, desiredClaimSettings, type ExistingClaim } from "./member-claim.ts";
import { largestVolumeSize, renewsVolumes } from "./volume-size.ts";

/**
 * Returns the human-readable reason why a PersistentVolumeClaim needs a renewal, or undefined if it needs none. A
 * renewal replaces the member to give it a new volume.
 */
export function renewalCause(cluster: EtcdCluster, claim: ExistingClaim): string | undefined {
  if (isRenewalRequested(claim)) return `it has the annotation ${ANNOTATIONS.renew}`;
  if (!renewsVolumes(cluster)) return undefined;
  const [actual, desired] = [claimSettings(claim), desiredClaimSettings(cluster)];
  if (actual.generation !== desired.generation) return "it was made for another spec.storage.generation";
  if (isTooLarge(cluster, claim)) return `it is larger than ${largestVolumeSize(cluster)}`;
  // An admission webhook may rewrite the StorageClass. If the fingerprint (the hash of the requested settings) matches,
  // a new claim would get the same class, so replacing the claim would not help.
  const hasWrongClass = actual.className !== desired.className && actual.fingerprint !== desired.fingerprint;
  return desired.className !== undefined && hasWrongClass ? `its StorageClass is not ${desired.className}` : undefined;
}

/** Checks whether a claim requests more than the spec allows. The volume's actual capacity is ignored. */
function isTooLarge(cluster: EtcdCluster, claim: ExistingClaim): boolean {
  return (quantityValue(claimSettings(claim).size) ?? 0) > (quantityValue(largestVolumeSize(cluster)) ?? Infinity);
}

/**
 * Checks whether a claim was created for settings that have since changed. A new member must not start on such a claim.
 */
export function isSuperseded(cluster: EtcdCluster, claim: ExistingClaim): boolean {
  const { fingerprint } = claimSettings(claim);
  if (fingerprint === undefined) return renewalCause(cluster, claim) !== undefined;
  return fingerprint !== desiredClaimSettings(cluster).fingerprint;
}

/**
 * Checks whether the StatefulSet must be replaced, because its immutable claim template would create the wrong claims.
 * An increased `storage.size` alone usually does not require that, because the operator expands each new claim instead.
 * The size matters if it is part of the fingerprint, if `autoGrow` has expanded the volumes, or if a claim requests a
 * renewal.
 */
export function isTemplateOutdated(
  cluster: EtcdCluster,
  template: ExistingClaim,
  claims: readonly ExistingClaim[],
): boolean {
  const [actual, desired] = [claimSettings(template), desiredClaimSettings(cluster)];
  if (actual.fingerprint !== desired.fingerprint) return true;
  const mustMatchSize = cluster.status?.autoGrowSize !== undefined || claims.some(isRenewalRequested);
  // The API server rewrites a quantity in its canonical form, and rounds a fraction of a byte.
  return mustMatchSize && Math.abs((quantityValue(actual.size) ?? 0) - (quantityValue(desired.size) ?? 0)) >= 1;
}

/** Checks whether a claim has the annotation that requests a new volume. */
export function isRenewalRequested({ metadata }: ExistingClaim): boolean {
  return metadata?.annotations?.[ANNOTATIONS.renew] === "true";
}
