import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { quantityValue } from "../../types/schema/quantity.ts";
import { claimSettings, desiredClaimSettings, type ExistingClaim } from "./member-claim.ts";
import { largestVolumeSize, renewsVolumes } from "./volume-size.ts";

/** Why a claim has to be replaced, in words. Undefined if it can stay. */
export function renewalCause(cluster: EtcdCluster, claim: ExistingClaim): string | undefined {
  if (isRenewalRequested(claim)) return `it has the annotation ${ANNOTATIONS.renew}`;
  if (!renewsVolumes(cluster)) return undefined;
  const [actual, desired] = [claimSettings(claim), desiredClaimSettings(cluster)];
  if (actual.generation !== desired.generation) return "it was made for another spec.storage.generation";
  if (isTooLarge(cluster, claim)) return `it is larger than ${largestVolumeSize(cluster)}`;
  // An admission webhook may rewrite the class. Another claim from the same template would get the same one.
  const isOtherClass = actual.className !== desired.className && actual.fingerprint !== desired.fingerprint;
  return desired.className !== undefined && isOtherClass ? `its StorageClass is not ${desired.className}` : undefined;
}

/** Whether a claim requests more than the spec allows. The granted capacity does not count. */
function isTooLarge(cluster: EtcdCluster, claim: ExistingClaim): boolean {
  return (quantityValue(claimSettings(claim).size) ?? 0) > (quantityValue(largestVolumeSize(cluster)) ?? Infinity);
}

/** Whether a new member must not start on this claim, because it was made for settings that have changed since. */
export function isSuperseded(cluster: EtcdCluster, claim: ExistingClaim): boolean {
  const { fingerprint } = claimSettings(claim);
  if (fingerprint === undefined) return renewalCause(cluster, claim) !== undefined;
  return fingerprint !== desiredClaimSettings(cluster).fingerprint;
}

/**
 * Whether the StatefulSet has to be replaced, because its immutable claim template would make the wrong claims. An
 * increased `storage.size` alone replaces nothing: the operator expands each new claim instead.
 */
export function isTemplateOutdated(
  cluster: EtcdCluster,
  template: ExistingClaim,
  claims: readonly ExistingClaim[],
): boolean {
  const [actual, desired] = [claimSettings(template), desiredClaimSettings(cluster)];
  if (actual.fingerprint !== desired.fingerprint) return true;
  const followsSize = cluster.status?.autoGrowSize !== undefined || claims.some(isRenewalRequested);
  // The API server rewrites a quantity in its canonical form, and rounds a fraction of a byte.
  return followsSize && Math.abs((quantityValue(actual.size) ?? 0) - (quantityValue(desired.size) ?? 0)) >= 1;
}

/** Whether a claim has the annotation that asks for a new volume. */
export function isRenewalRequested({ metadata }: ExistingClaim): boolean {
  return metadata?.annotations?.[ANNOTATIONS.renew] === "true";
}
